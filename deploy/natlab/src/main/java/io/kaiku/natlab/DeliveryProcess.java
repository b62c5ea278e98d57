package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.bus.Event;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventHandler;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;
import kamon.Kamon;
import kamon.metric.Instrument;
import kamon.tag.TagSet;
import org.jspecify.annotations.Nullable;

/**
 * A publisher or subscriber of {@link DeliveryCase}. It writes a {@link HistoryFile}, and prints
 * its state ten times a second.
 *
 * <p>The arguments are its publisher number (0 for a subscriber), its history file, its data
 * centre, its settings and any seeds. An input line sets the events per second; 0 pauses.
 */
public final class DeliveryProcess {
  static final int EVENT_BYTES = 128;

  private static final String TOPIC = "delivery";
  private static final long SECOND_NANOS = 1_000_000_000;

  private final EventBus bus;
  private final EventTopic<Bytes> topic;
  private final HistoryFile.Writer history;
  private final SplittableRandom random = new SplittableRandom();
  private final AtomicLong failures = new AtomicLong();
  private volatile String lastFailure = "";
  private volatile Position position = new Position(0, 0);
  private volatile int requestedRate;
  private volatile int rate;
  private volatile List<String> connected = List.of();

  /** When the next event is due. */
  private long dueNanos;

  /** The highest event that this process has published or handled. */
  private record Position(int publisher, long number) {
    Position max(Position other) {
      return other.publisher > publisher || (other.publisher == publisher && other.number > number)
          ? other
          : this;
    }
  }

  private DeliveryProcess(Path file, String dataCentre, String settings, String[] seeds)
      throws IOException {
    history = new HistoryFile.Writer(file);
    bus =
        EventBus.builder()
            .dataCentre(dataCentre)
            .listen("0.0.0.0:4001")
            .config(settings)
            .seeds(seeds)
            .startBlocking();
    topic = bus.topic(TOPIC, Codec.bytes());
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) throws IOException {
    int publisher = Integer.parseInt(arguments[0]);
    var process =
        new DeliveryProcess(
            Path.of(arguments[1]),
            arguments[2],
            arguments[3],
            Arrays.copyOfRange(arguments, 4, arguments.length));
    if (publisher == 0) {
      process.subscribe();
    } else {
      Lab.every(1, () -> process.publishDueEvents(publisher));
    }
    process.reportReady();
    Lab.every(100, process::reportState);
    Lab.every(500, process::updateConnected);
    Lab.handleCommands(words -> process.requestedRate = Integer.parseInt(words[0]));
  }

  private void subscribe() {
    var unused =
        topic.subscribe(
            new EventHandler<>() {
              @Override
              public void on(Event<Bytes> event) {
                Bytes payload = event.value();
                var handled = new Position(payload.beInt(0), payload.beLong(Integer.BYTES));
                history.buffer(
                    new DeliveryEntry(handled.publisher, handled.number, digest(payload))
                        .toString());
                position = position.max(handled);
              }

              @Override
              public void missed(long count) {
                history.buffer(new DeliveryEntry(DeliveryEntry.MISSED, count, 0).toString());
              }
            });
  }

  /**
   * Publishes the events that are due. After a stall it makes up for at most one second, so a
   * publisher that was blocked cannot hide that with a burst.
   */
  private void publishDueEvents(int publisher) {
    long nowNanos = System.nanoTime();
    dueNanos = rate == 0 ? nowNanos : Math.max(dueNanos, nowNanos - SECOND_NANOS);
    rate = requestedRate;
    List<Bytes> due = new ArrayList<>();
    long number = position.number;
    for (; rate > 0 && dueNanos <= nowNanos; dueNanos += SECOND_NANOS / rate) {
      byte[] payload = new byte[EVENT_BYTES];
      random.nextBytes(payload);
      ByteBuffer.wrap(payload).putInt(publisher).putLong(number + due.size() + 1);
      due.add(Bytes.wrap(payload));
      history.buffer(new DeliveryEntry(publisher, nowNanos, digest(due.getLast())).toString());
    }
    // The history is written first, so that it has every event that a killed publisher has sent.
    history.flush();
    for (Bytes payload : due) {
      var unused = topic.publish(payload).whenComplete((result, failure) -> onResult(failure));
      position = new Position(publisher, ++number);
    }
  }

  private void onResult(@Nullable Throwable failure) {
    if (failure != null) {
      lastFailure = failure.toString();
      failures.incrementAndGet();
    }
  }

  private void reportReady() {
    var unused =
        topic
            .ready()
            .thenRun(
                () ->
                    Lab.emit(
                        "ready",
                        Map.of(
                            "nanos", System.nanoTime(),
                            "peerId", bus.id(),
                            "pid", ProcessHandle.current().pid())));
  }

  private void updateConnected() {
    connected =
        bus.peer().peers().toCompletableFuture().join().stream()
            .filter(RemotePeer::connected)
            .map(peer -> peer.id().toString())
            .toList();
  }

  private void reportState() {
    Map<String, Object> state = new HashMap<>();
    // In this order, a rate of 0 comes with the final position, and the file includes the position.
    state.put("rate", rate);
    Position current = position;
    history.flush();
    state.put("nanos", System.nanoTime());
    state.put("publisher", current.publisher);
    state.put("position", current.number);
    state.put("repaired", repaired());
    state.put("failures", failures.get());
    state.put("lastFailure", lastFailure);
    state.put("connected", connected);
    state.put("subscribers", topic.raw().peers().peers().stream().map(Object::toString).toList());
    state.put("relays", bus.peer().reach().relays().size());
    Lab.emit("state", state);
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

  private static int digest(Bytes payload) {
    var crc = new CRC32C();
    crc.update(payload.array(), payload.offset(), payload.size());
    return (int) crc.getValue();
  }
}
