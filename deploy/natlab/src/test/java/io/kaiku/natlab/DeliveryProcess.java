package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import kamon.Kamon;
import kamon.metric.Instrument;
import kamon.tag.TagSet;
import org.jspecify.annotations.Nullable;

/**
 * The workload of a publisher or subscriber of {@link DeliveryCase}. Its only command, {@code rate
 * N}, sets the events per second; 0 pauses.
 */
public final class DeliveryProcess implements Workload {
  static final int EVENT_BYTES = 128;

  private static final String TOPIC = "delivery";
  private static final int MAX_BURST = 1_000;

  private final Worker worker;
  private final EventBus bus;
  private final EventTopic<Bytes> topic;
  private final HistoryFile.Writer history;
  private final AtomicLong failures;
  private final EventPacer pacer = new EventPacer(MAX_BURST, this::publish);

  /** The highest event of each publisher that this process has published or handled. */
  private final Map<Integer, Integer> positions = new ConcurrentHashMap<>();

  record Setup(BusSetup bus, boolean publishes) {}

  private DeliveryProcess(Worker worker, Setup setup) throws IOException {
    this.worker = worker;
    failures = worker.counter("failures");
    history = new HistoryFile.Writer(worker.historyFile());
    bus = setup.bus.start();
    topic = bus.topic(TOPIC, Codec.bytes());
    worker.put("peerId", bus.id());
    worker.every(500, this::updateConnected);
    if (setup.publishes) {
      worker.every(1, pacer::publishDueEvents);
    }
    CompletionStage<?> ready = setup.publishes ? topic.ready() : subscribe();
    var unused = ready.thenRun(() -> worker.put("ready", true));
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, Setup.class, DeliveryProcess::new);
  }

  /** Returns the name of a publishing process in the events of the history. */
  static String senderOf(int publisher) {
    return "p" + publisher;
  }

  /** Returns the field of the state that has the position in the events of a publishing process. */
  static String positionField(int publisher) {
    return "position-" + publisher;
  }

  @Override
  public void execute(String command, List<String> arguments) {
    Lab.require(command.equals("rate"), "unknown command " + command);
    pacer.setRate(Integer.parseInt(arguments.getFirst()));
  }

  @Override
  public void updateState() {
    // In this order, the file includes the reported positions.
    positions.forEach((publisher, number) -> worker.put(positionField(publisher), number));
    worker.put("nanos", System.nanoTime());
    history.flush();
    worker.put("repaired", repaired());
    worker.put("subscribers", topic.raw().peers().peers().toString());
    worker.put("relays", bus.peer().reach().relays().size());
  }

  private CompletionStage<?> subscribe() {
    history.append(HistoryEntry.of(worker.name, Kind.JOINING).toString());
    var unused =
        topic
            .consumer()
            .onMissed(count -> record(Kind.MISSED, LabEvent.NONE, count))
            .start(
                message -> {
                  var payload = NumberedPayload.decode(message.value(), EVENT_BYTES);
                  record(
                      Kind.HANDLED,
                      new LabEvent(senderOf(payload.publisher()), 1, payload.number()),
                      0);
                  positions.merge(payload.publisher(), payload.number(), Math::max);
                });
    return topic
        .ready()
        .thenRun(() -> history.append(HistoryEntry.of(worker.name, Kind.JOINED).toString()));
  }

  private void publish(int count) {
    int first = positions.getOrDefault(worker.number, 0) + 1;
    for (int number = first; number < first + count; number++) {
      record(Kind.SENT, new LabEvent(senderOf(worker.number), 1, number), 0);
    }
    // The history is written first, so that it has every event that a killed publisher has sent.
    history.flush();
    for (int number = first; number < first + count; number++) {
      Bytes payload = new NumberedPayload(worker.number, number).encode(EVENT_BYTES);
      var unused = topic.publish(payload).whenComplete((result, failure) -> onResult(failure));
      positions.put(worker.number, number);
    }
  }

  private void onResult(@Nullable Throwable failure) {
    if (failure != null) {
      worker.put("lastFailure", failure.toString());
      failures.incrementAndGet();
    }
  }

  private void record(Kind kind, LabEvent event, long value) {
    history.buffer(new HistoryEntry(worker.name, kind, Traffic.NUMBERED, event, value).toString());
  }

  private void updateConnected() {
    // The request times out if the process is frozen meanwhile.
    List<RemotePeer> peers =
        bus.peer().peers().exceptionally(failure -> List.of()).toCompletableFuture().join();
    worker.put(
        "connected",
        peers.stream().filter(RemotePeer::connected).map(RemotePeer::id).toList().toString());
  }

  /** Reads the metric of repaired events. No reporter runs, so it is never reset. */
  private long repaired() {
    TagSet tags =
        TagSet.of("peer", Metrics.peerTag(bus.peer().id()))
            .withTag("topic", TOPIC)
            .withTag("event", "repaired");
    var counter = Kamon.counter(MetricNames.ORDERING_EVENTS).withTags(tags);
    return (Long) ((Instrument.Snapshotting<?>) counter).snapshot(false);
  }
}
