package io.kaiku.natlab;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import kamon.Kamon;
import kamon.metric.Instrument;

/**
 * A process with a default event bus that publishes numbered events as fast as it may. The events
 * of the first topic and of every second one after it are incompressible.
 *
 * <p>The arguments are the number of topics, the number of subscribers to wait for, and any seeds.
 * The input commands are {@code probe N}, which sends N events of another topic and N calls, {@code
 * collect}, which measures the live heap, and {@code finish}, which ends the flood.
 */
public final class FloodPublisher {
  static final int EVENT_BYTES = 1024;
  static final int PROBES_PER_SECOND = 100;
  static final String FLOOD = "flood-";
  static final String PROBES = "probes";
  static final String CALLS = "calls";

  private final EventBus bus;
  private final AtomicReference<String> failure = new AtomicReference<>("");
  private final AtomicLong maxLiveBytes = new AtomicLong();
  private volatile boolean finishing;

  /** The number of published events once the flood has ended, and 0 until then. */
  private volatile long total;

  private FloodPublisher(String... seeds) {
    bus = EventBus.builder().dataCentre("eu").listen("0.0.0.0:4001").seeds(seeds).startBlocking();
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    // Gauges are sampled only once Kamon has been started. Its modules are not needed.
    Kamon.initWithoutAttaching(
        ConfigFactory.load().withValue("kamon.modules", ConfigFactory.empty().root()));
    var process = new FloodPublisher(Arrays.copyOfRange(arguments, 2, arguments.length));
    Lab.emit("ready", Map.of("peerId", process.bus.id()));
    Lab.emitStates(process::state);
    Thread.ofPlatform()
        .uncaughtExceptionHandler((thread, cause) -> process.fail(cause))
        .start(() -> process.flood(Integer.parseInt(arguments[0]), Integer.parseInt(arguments[1])));
    Lab.handleCommands(process::onCommand);
  }

  /** Prints the latency of a probe. All processes of a machine share the monotonic clock. */
  static void emitLatency(long sentNanos) {
    Lab.emit("latency", Map.of("ms", (System.nanoTime() - sentNanos) / 1_000_000));
  }

  private void onCommand(String[] words) {
    switch (words[0]) {
      case "probe" -> probe(Integer.parseInt(words[1]));
      case "collect" -> collect();
      case "finish" -> finishing = true;
      default -> throw new IllegalArgumentException("unknown command: " + words[0]);
    }
  }

  private void flood(int topicCount, int subscribers) {
    List<EventTopic<Bytes>> topics =
        IntStream.range(0, topicCount).mapToObj(i -> bus.topic(FLOOD + i, Codec.bytes())).toList();
    for (EventTopic<Bytes> topic : topics) {
      topic.ready(subscribers, Duration.ofMinutes(1)).toCompletableFuture().join();
    }
    var random = new SplittableRandom(1);
    long number = 0;
    for (; !finishing; number++) {
      for (int i = 0; i < topicCount; i++) {
        byte[] payload = new byte[EVENT_BYTES];
        random.nextBytes(payload);
        if (i % 2 == 1) {
          Arrays.fill(payload, EVENT_BYTES / 16, EVENT_BYTES, (byte) ' ');
        }
        ByteBuffer.wrap(payload).putLong(number);
        watch(topics.get(i).publish(Bytes.wrap(payload)));
      }
    }
    total = number * topicCount;
  }

  /** Sends probes without awaiting earlier ones, so that a slow period gets its share of them. */
  private void probe(int count) {
    var events = bus.topic(PROBES, Codec.utf8());
    var calls = bus.requests(CALLS, Codec.utf8(), Codec.utf8());
    var remaining = new AtomicInteger(count);
    Lab.every(
        1_000 / PROBES_PER_SECOND,
        () -> {
          if (remaining.getAndDecrement() > 0) {
            long nowNanos = System.nanoTime();
            watch(events.publish(Long.toString(nowNanos)));
            watch(calls.request("ping").thenRun(() -> emitLatency(nowNanos)));
          }
        });
  }

  private void collect() {
    var memory = ManagementFactory.getMemoryMXBean();
    memory.gc();
    maxLiveBytes.accumulateAndGet(memory.getHeapMemoryUsage().getUsed(), Math::max);
  }

  private void watch(CompletionStage<?> stage) {
    var unused =
        stage.whenComplete(
            (result, cause) -> {
              if (cause != null) {
                fail(cause);
              }
            });
  }

  private void fail(Throwable cause) {
    failure.compareAndSet("", cause.toString());
  }

  private Map<String, ?> state() {
    var held = Kamon.gauge(MetricNames.MEMORY_HELD).withTag("transports", "1");
    return Map.of(
        "total", total,
        "failure", failure.get(),
        "maxLiveBytes", maxLiveBytes.get(),
        "heldBytes", ((Instrument.Snapshotting<?>) held).snapshot(false));
  }
}
