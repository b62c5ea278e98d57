package io.kaiku.lab.bench.bus;

import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.Metric;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;

/** One workload of {@code kaiku bench bus}, with Kaiku's targets for it. */
public record BusWorkload(Kind kind, int bytes, int subscribers, Traffic traffic)
    implements BenchCase {
  public static final Metric PROXY_BYTES = Metric.cost("proxyBytesPerEvent", "bytes/event");
  public static final Metric SENDER_CPU = Metric.cost("senderCpuMicros", "  sender");
  public static final Metric BORDERS_CPU = Metric.cost("bordersCpuMicros", "  brokers or borders");
  public static final Metric RECEIVERS_CPU = Metric.cost("receiversCpuMicros", "  receivers");

  /** The start of a run, whose rate is reported apart. */
  public static final int FIRST_SECONDS = 12;

  public static final Metric FIRST_RATE = Metric.rate("firstPerSecond", "per second, first 12 s");

  /** The size and the default rate of the events whose latency is measured. */
  public static final int LATENCY_BYTES = 128;

  static final int LATENCY_RATE = 1_000;

  private static final List<Integer> TARGET_BYTES = List.of(128, 1_024, 16_384);
  private static final List<Integer> TARGET_SUBSCRIBERS = List.of(1, 4);
  private static final Map<Integer, Double> FLOOD_TARGETS = Map.of(128, 4.0, 1_024, 1.3);

  /** What a workload measures. */
  public enum Kind {
    THROUGHPUT,
    LATENCY;

    public String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * How the events are published and carried.
   *
   * @param roundTripMs the delay that a proxy adds to each subscriber's connection
   * @param awaiting the threads that await each publish, or 0 for one thread that does not wait
   * @param rate the events a second at which latency is measured
   * @param border whether the delay is between the border nodes of two sites instead
   */
  public record Traffic(
      int topics, int roundTripMs, int awaiting, int rate, int dataCentres, boolean border) {
    static final Traffic SIMPLE = new Traffic(1, 0, 0, LATENCY_RATE, 1, false);

    public int streams() {
      return Math.max(topics, awaiting);
    }
  }

  public BusWorkload(Kind kind, int bytes, int subscribers) {
    this(kind, bytes, subscribers, Traffic.SIMPLE);
  }

  /** Returns the index of a worker's data centre. The publisher is worker 0. */
  public int dataCentreOf(int worker) {
    return traffic.roundTripMs > 0
        ? Math.min(worker, 1)
        : worker * traffic.dataCentres / (subscribers + 1);
  }

  /** Returns the figures that can have a target. */
  public List<Metric> metrics() {
    return kind == Kind.THROUGHPUT ? List.of(Metric.RATE) : List.of(Metric.P50, Metric.P99);
  }

  @Override
  public String title() {
    return bytes + " B to " + subscribers + (subscribers == 1 ? " subscriber" : " subscribers");
  }

  @Override
  public OptionalDouble target(Metric metric, String rival) {
    if (rival.equals("zenoh")
        || !metrics().contains(metric)
        || (traffic.equals(Traffic.SIMPLE)
            && !(TARGET_BYTES.contains(bytes) && TARGET_SUBSCRIBERS.contains(subscribers)))) {
      return OptionalDouble.empty();
    }
    if (traffic.border) {
      if (kind == Kind.LATENCY) {
        return OptionalDouble.of(metric.equals(Metric.P50) ? 0.9 : 0.7);
      }
      return OptionalDouble.of(subscribers > 1 ? 1.2 : bytes < 1_024 ? 2 : 1.5);
    }
    if (rival.equals("pekko")) {
      return OptionalDouble.of(2);
    }
    if (metric.equals(Metric.P99)) {
      return OptionalDouble.of(0.5);
    }
    if (!traffic.equals(Traffic.SIMPLE)) {
      boolean isFlood =
          metric.equals(Metric.RATE) && traffic.awaiting == 0 && traffic.roundTripMs == 0;
      return OptionalDouble.of(isFlood && traffic.topics > 1 ? 1.2 : 1);
    }
    return OptionalDouble.of(
        metric.equals(Metric.RATE) && subscribers == 1
            ? FLOOD_TARGETS.getOrDefault(bytes, 1.0)
            : 1);
  }
}
