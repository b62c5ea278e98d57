package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * The services of one site of {@link ReplicatedCase}. Each publishes on a bus of its own. An event
 * begins with its site, its publisher, its number and its time, which is comparable because all
 * processes share a clock.
 *
 * <p>An entry of the history is a verb, the site of this process, a publisher and a number.
 */
public final class ReplicatedService implements Workload {
  static final String TOPIC = "orders";

  private static final int SUBSCRIPTIONS = 4;
  private static final int WINDOW = 8_192;
  private static final int NUMBER_AT = 3;
  private static final int TIME_AT = NUMBER_AT + Long.BYTES;

  private final Worker worker;
  private final String site;
  private final HistoryFile.Writer history;
  private final List<EventBus> buses;
  private final long[] numbers = new long[SiteProcess.SERVICES];
  private final Semaphore window = new Semaphore(WINDOW);
  private final EventPacer pacer = new EventPacer(100, this::publish);
  private final Map<String, Long> newest = new HashMap<>();
  private final Map<String, AtomicLong> handled = new HashMap<>();
  private final Latencies acknowledgements = new Latencies();
  private final Latencies arrivals = new Latencies();
  private final List<DurableConsumer> consumers = new ArrayList<>();
  private final AtomicLong acknowledged;

  private volatile Load load = new Load(TOPIC, 0, Bytes.EMPTY);
  private volatile boolean isRecording;

  private record Load(String topic, int eventBytes, Bytes sample) {}

  private ReplicatedService(Worker worker, SiteProcess.Setup setup) throws IOException {
    this.worker = worker;
    site = setup.site();
    history = new HistoryFile.Writer(worker.historyFile());
    buses = setup.buses().stream().map(BusSetup::start).toList();
    acknowledged = worker.counter("acknowledged");
    worker.every(1, pacer::publishDueEvents);
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, SiteProcess.Setup.class, ReplicatedService::new);
  }

  @Override
  public void execute(String command, List<String> arguments) throws InterruptedException {
    switch (command) {
      case "record" -> record();
      case "time-arrivals" -> consume(0, "timed", this::timeArrival);
      case "load" ->
          load =
              new Load(
                  arguments.get(0),
                  Integer.parseInt(arguments.get(1)),
                  Bytes.wrap(EventContent.valueOf(arguments.get(2)).sample()));
      case "rate" -> pacer.setRate(Integer.parseInt(arguments.getFirst()));
      case "burst" -> publish(Integer.parseInt(arguments.getFirst()));
      case "singly" -> publishSingly(Integer.parseInt(arguments.getFirst()));
      case "drain" -> drain();
      case "latencies" -> {
        acknowledgements.report(worker, "acknowledgement");
        arrivals.report(worker, "arrival");
      }
      case "status" -> readStatus();
      case "read" ->
          topicOf(0, TOPIC)
              .replay(Start.beginning())
              .forEach(message -> note("stored", message.value()))
              .toCompletableFuture()
              .join();
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void updateState() {
    history.flush();
  }

  private DurableTopic<Bytes> topicOf(int bus, String name) {
    return buses.get(bus).topic(name, Codec.bytes()).durable();
  }

  /** Starts the history, and several subscriptions of which the first is part of it. */
  private void record() {
    isRecording = true;
    consume(0, "index", this::onEvent);
    for (int i = 1; i < SUBSCRIPTIONS; i++) {
      consume(i % buses.size(), "cache-" + i, message -> {});
    }
  }

  private void consume(int bus, String name, MessageHandler<Bytes> handler) {
    consumers.add(
        topicOf(bus, TOPIC)
            .consumer(name)
            .origins(Origins.allSites())
            .from(Start.now())
            .start(handler));
    consumers.forEach(consumer -> consumer.ready().toCompletableFuture().join());
  }

  /** Counts the events of each site once, although a change of the leader can repeat some. */
  private synchronized void onEvent(Message<Bytes> message) {
    Bytes event = message.value();
    String publisher = publisherOf(event);
    if (!publisher.startsWith(message.site())) {
      worker.fail(
          new IllegalStateException(
              "an event of " + publisher + " names the site " + message.site()));
    }
    if (event.beLong(NUMBER_AT) > newest.getOrDefault(publisher, -1L)) {
      newest.put(publisher, event.beLong(NUMBER_AT));
      note("handled", event);
      handled
          .computeIfAbsent(message.site(), origin -> worker.counter("from-" + origin))
          .incrementAndGet();
    }
  }

  private void timeArrival(Message<Bytes> message) {
    arrivals.addSince(message.value().beLong(TIME_AT));
  }

  private void publish(int count) {
    Load current = load;
    synchronized (numbers) {
      for (int i = 0; i < count; i++) {
        window.acquireUninterruptibly();
        int bus = numbers[0] <= numbers[1] ? 0 : 1;
        publish(bus, numbers[bus]++, current);
      }
    }
  }

  /** Waits for each pair of events, so that each batch has one event, as at a low rate. */
  private void publishSingly(int count) throws InterruptedException {
    for (int i = 0; i < count; i += buses.size()) {
      publish(buses.size());
      drain();
    }
  }

  private void publish(int bus, long number, Load current) {
    long startNanos = System.nanoTime();
    byte[] payload = Payload.create(current.sample.array(), current.eventBytes, number);
    ByteBuffer.wrap(payload)
        .put((site + bus).getBytes(StandardCharsets.US_ASCII))
        .putLong(number)
        .putLong(startNanos);
    Bytes event = Bytes.wrap(payload);
    note("published", event);
    history.flush(); // The process may be killed.
    var unused =
        topicOf(bus, current.topic)
            .publish(event)
            .whenComplete(
                (stored, failure) -> {
                  if (failure != null) {
                    worker.fail(failure);
                  } else {
                    acknowledgements.addSince(startNanos);
                    note("acknowledged", event);
                    acknowledged.incrementAndGet();
                  }
                  window.release();
                });
  }

  private void drain() throws InterruptedException {
    pacer.setRate(0);
    window.acquire(WINDOW);
    window.release(WINDOW);
  }

  private void readStatus() {
    LogStatus status = topicOf(0, TOPIC).status().toCompletableFuture().join();
    worker.put("leader", status.leader().orElse(""));
    worker.put("stored", status.lastOffset());
    worker.put("nanos", System.nanoTime());
    worker.put("otherSites", status.otherSites().size());
    worker.put("lag", status.otherSites().stream().mapToLong(LogStatus.Site::lag).sum());
    worker.put(
        "problems",
        status.otherSites().stream()
            .flatMap(other -> other.problem().stream())
            .collect(Collectors.joining("; ")));
  }

  private void note(String verb, Bytes event) {
    if (isRecording) {
      history.buffer(verb + " " + site + " " + publisherOf(event) + " " + event.beLong(NUMBER_AT));
    }
  }

  private static String publisherOf(Bytes event) {
    return new String(event.array(), event.offset(), NUMBER_AT, StandardCharsets.US_ASCII);
  }

  /** The times since the previous report. */
  private static final class Latencies {
    private LongStream.Builder nanos = LongStream.builder();

    synchronized void addSince(long startNanos) {
      nanos.add(System.nanoTime() - startNanos);
    }

    synchronized void report(Worker worker, String name) {
      long[] sorted = nanos.build().sorted().toArray();
      nanos = LongStream.builder();
      worker.put(name + "P50", sorted.length == 0 ? 0 : sorted[sorted.length / 2]);
      worker.put(name + "P99", sorted.length == 0 ? 0 : sorted[sorted.length * 99 / 100]);
    }
  }
}
