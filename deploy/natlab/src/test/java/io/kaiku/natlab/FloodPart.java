package io.kaiku.natlab;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.faults.Load;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import kamon.Kamon;
import kamon.metric.Instrument;

/**
 * The commands of a {@link Service} that publish numbered events as fast as they may, and check
 * their sequence without a history. The events of the first topic and of every second one after it
 * are incompressible.
 */
final class FloodPart implements Workload {
  static final int EVENT_BYTES = 1024;
  static final int PROBES_PER_SECOND = 100;

  private static final String FLOOD = "flood-";
  private static final String PROBES = "probes";
  private static final int TCP_PORT = 5001;
  private static final int TCP_BUFFER_BYTES = 128 << 10;

  private final Service service;
  private final Worker worker;
  private final AtomicLong receivedBytes = new AtomicLong();
  private final Latencies latencies = new Latencies();
  private volatile boolean isEnding;

  FloodPart(Service service) {
    this.service = service;
    worker = service.worker;
  }

  @Override
  public void execute(String command, List<String> arguments) throws IOException {
    IntUnaryOperator number = index -> Integer.parseInt(arguments.get(index));
    switch (command) {
      case "start" -> inBackground(() -> flood(number.applyAsInt(0), number.applyAsInt(1)));
      case "end" -> isEnding = true;
      case "receive" -> receive(number.applyAsInt(0), number.applyAsInt(1));
      case "probe" -> probe(number.applyAsInt(0));
      case "serve-probes" -> serveProbes();
      case "latencies" -> worker.put("latencies", latencies.take(number.applyAsInt(0)));
      case "collect" -> {
        var memory = ManagementFactory.getMemoryMXBean();
        memory.gc();
        worker
            .counter("maxLiveBytes")
            .accumulateAndGet(memory.getHeapMemoryUsage().getUsed(), Math::max);
      }
      case "watch-memory" -> {
        var held =
            (Instrument.Snapshotting<?>)
                Kamon.gauge(MetricNames.MEMORY_HELD).withTag("transports", "1");
        worker.every(100, () -> worker.put("heldBytes", held.snapshot(false)));
      }
      case "send-tcp" -> {
        var listener = new ServerSocket(TCP_PORT);
        inBackground(() -> sendTcp(listener));
      }
      case "receive-tcp" -> inBackground(() -> receiveTcp(arguments.getFirst()));
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void updateState() {
    worker.put("received", receivedBytes.get() / EVENT_BYTES);
    worker.put("probes", latencies.size());
  }

  private interface Task {
    void run() throws IOException;
  }

  private void inBackground(Task task) {
    Thread.ofPlatform()
        .start(
            () -> {
              try {
                task.run();
              } catch (IOException | RuntimeException e) {
                worker.fail(e);
              }
            });
  }

  /** Waits for the subscribers, and reports the number of events once the flood has ended. */
  private void flood(int topicCount, int subscribers) {
    List<EventTopic<Bytes>> topics =
        IntStream.range(0, topicCount)
            .mapToObj(i -> service.first().bus.topic(FLOOD + i, Codec.bytes()))
            .toList();
    topics.forEach(topic -> Service.await(topic.ready(subscribers, Duration.ofMinutes(1))));
    var random = new SplittableRandom(1);
    long number = 0;
    for (; !isEnding; number++) {
      for (int i = 0; i < topicCount; i++) {
        byte[] payload = new byte[EVENT_BYTES];
        random.nextBytes(payload);
        if (i % 2 == 1) {
          Arrays.fill(payload, EVENT_BYTES / 16, EVENT_BYTES, (byte) ' ');
        }
        ByteBuffer.wrap(payload).putLong(number);
        service.watch(topics.get(i).publish(Bytes.wrap(payload)));
      }
    }
    worker.put("total", number * topicCount);
  }

  private void receive(int topics, int buses) {
    for (Participant subscriber : service.participants.subList(0, buses)) {
      IntStream.range(0, topics).forEach(topic -> subscribe(subscriber.bus, FLOOD + topic));
    }
  }

  private void subscribe(EventBus bus, String topic) {
    // The first event may have any number, because a subscriber can join a running flood.
    var next = new AtomicLong(-1);
    var unused =
        bus.topic(topic, Codec.bytes())
            .subscribe(
                event -> {
                  long number = event.value().beLong(0);
                  long expected = next.getAndSet(number + 1);
                  if (expected >= 0 && number != expected) {
                    worker.fail(
                        new IllegalStateException(
                            topic + " delivered event " + number + " instead of " + expected));
                  }
                  receivedBytes.addAndGet(EVENT_BYTES);
                });
  }

  /** Sends events and calls without awaiting earlier ones, so that a slow period gets its share. */
  private void probe(int count) {
    var events = service.first().bus.topic(PROBES, Codec.utf8());
    var calls = service.first().bus.requests("calls", Codec.utf8(), Codec.utf8());
    var unused =
        new Load(
            worker,
            PROBES_PER_SECOND,
            Duration.ZERO,
            count,
            () -> {
              long nowNanos = System.nanoTime();
              service.watch(events.publish(Long.toString(nowNanos)));
              service.watch(calls.request("ping").thenRun(() -> latencies.addSince(nowNanos)));
            });
  }

  private void serveProbes() {
    EventBus bus = service.first().bus;
    var unusedResponder =
        bus.requests("calls", Codec.utf8(), Codec.utf8()).respond(request -> "pong");
    var unusedSubscription =
        bus.topic(PROBES, Codec.utf8())
            .subscribe(event -> latencies.addSince(Long.parseLong(event.value())));
  }

  /** Floods a plain connection with default socket options, until the process is killed. */
  private static void sendTcp(ServerSocket listener) throws IOException {
    byte[] buffer = new byte[TCP_BUFFER_BYTES];
    try (listener;
        Socket socket = listener.accept()) {
      while (true) {
        socket.getOutputStream().write(buffer);
      }
    }
  }

  private void receiveTcp(String sender) throws IOException {
    byte[] buffer = new byte[TCP_BUFFER_BYTES];
    try (var socket = new Socket(sender, TCP_PORT)) {
      for (int read = 0; read >= 0; read = socket.getInputStream().read(buffer)) {
        receivedBytes.addAndGet(read);
      }
    }
  }
}
