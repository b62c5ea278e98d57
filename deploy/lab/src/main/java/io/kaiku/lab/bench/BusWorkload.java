package io.kaiku.lab.bench;

import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.bus.BusSystem;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;

/** One workload of {@code kaiku bench bus}, with Kaiku's targets for it. */
record BusWorkload(Kind kind, int bytes, int subscribers, Traffic traffic) {
  static final Metric RATE = new Metric("eventsPerSecond", "events/s", true);
  static final Metric P50 = new Metric("p50Micros", "p50 µs", false);
  static final Metric P99 = new Metric("p99Micros", "p99 µs", false);
  static final Metric CPU = new Metric("cpuMicrosPerEvent", "CPU µs/event", false);
  static final Metric PROXY_BYTES = new Metric("proxyBytesPerEvent", "bytes/event", false);
  static final Metric SENDER_CPU = new Metric("senderCpuMicros", "  sender", false);
  static final Metric BORDERS_CPU = new Metric("bordersCpuMicros", "  borders", false);
  static final Metric RECEIVERS_CPU = new Metric("receiversCpuMicros", "  receivers", false);

  /** The start of a run, whose rate is reported apart. */
  static final int FIRST_SECONDS = 12;

  static final Metric FIRST_RATE = new Metric("firstPerSecond", "  first 12 s", true);

  /** The size and the default rate of the events whose latency is measured. */
  static final int LATENCY_BYTES = 128;

  static final int LATENCY_RATE = 1_000;

  private static final List<Integer> TARGET_BYTES = List.of(128, 1_024, 16_384);
  private static final List<Integer> TARGET_SUBSCRIBERS = List.of(1, 4);
  private static final Map<Integer, Double> FLOOD_TARGETS = Map.of(128, 4.0, 1_024, 1.3);

  /** What a workload measures. */
  enum Kind {
    THROUGHPUT,
    LATENCY;

    String label() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * How the events are published and carried.
   *
   * @param roundTripMs the delay that a proxy adds to each subscriber's connection
   * @param awaiting the threads that await each publish, or 0 for one thread that does not wait
   * @param rate the events a second at which latency is measured
   * @param border whether the delay is between the {@link ClosedSites} instead
   */
  record Traffic(
      int topics, int roundTripMs, int awaiting, int rate, int dataCentres, boolean border) {
    static final Traffic SIMPLE = new Traffic(1, 0, 0, LATENCY_RATE, 1, false);

    int streams() {
      return Math.max(topics, awaiting);
    }

    String describe() {
      return (topics == 1 ? "" : "; " + topics + " topics")
          + (roundTripMs == 0 ? "" : "; round trip " + roundTripMs + " ms")
          + (border ? " between border nodes" : "")
          + (dataCentres == 1 ? "" : "; " + dataCentres + " data centres")
          + (awaiting == 0 ? "" : "; " + awaiting + " awaiting threads")
          + (rate == LATENCY_RATE ? "" : "; latency at " + rate + " events/s");
    }
  }

  BusWorkload(Kind kind, int bytes, int subscribers) {
    this(kind, bytes, subscribers, Traffic.SIMPLE);
  }

  /** Returns the index of a worker's data centre. The publisher is worker 0. */
  int dataCentreOf(int worker) {
    return traffic.roundTripMs > 0
        ? Math.min(worker, 1)
        : worker * traffic.dataCentres / (subscribers + 1);
  }

  /** Returns the figures that explain the {@link #metrics}. */
  List<Metric> costs() {
    if (traffic.border) {
      return List.of(FIRST_RATE, CPU, SENDER_CPU, BORDERS_CPU, RECEIVERS_CPU, PROXY_BYTES);
    }
    return traffic.roundTripMs > 0 ? List.of(CPU, PROXY_BYTES) : List.of(CPU);
  }

  /** Returns the figure for the CPU time of the processes of a role. */
  static Metric cpuOf(String role) {
    return switch (role) {
      case "publisher" -> SENDER_CPU;
      case "subscribers" -> RECEIVERS_CPU;
      default -> BORDERS_CPU;
    };
  }

  List<Metric> metrics() {
    return kind == Kind.THROUGHPUT ? List.of(RATE) : List.of(P50, P99);
  }

  String describe() {
    return bytes + " B to " + subscribers + (subscribers == 1 ? " subscriber" : " subscribers");
  }

  /** Returns the least {@link Metric#ratio} to a rival that Kaiku should reach, if there is one. */
  OptionalDouble target(Metric metric, BusSystem rival) {
    if (rival == BusSystem.ZENOH
        || !metrics().contains(metric)
        || (traffic.equals(Traffic.SIMPLE)
            && !(TARGET_BYTES.contains(bytes) && TARGET_SUBSCRIBERS.contains(subscribers)))) {
      return OptionalDouble.empty();
    }
    if (traffic.border) {
      if (kind == Kind.LATENCY) {
        return OptionalDouble.of(metric.equals(P50) ? 0.9 : 0.7);
      }
      return OptionalDouble.of(subscribers > 1 ? 1.2 : bytes < 1_024 ? 2 : 1.5);
    }
    if (rival == BusSystem.PEKKO) {
      return OptionalDouble.of(2);
    }
    if (metric.equals(P99)) {
      return OptionalDouble.of(0.5);
    }
    if (!traffic.equals(Traffic.SIMPLE)) {
      boolean isFlood = metric.equals(RATE) && traffic.awaiting == 0 && traffic.roundTripMs == 0;
      return OptionalDouble.of(isFlood && traffic.topics > 1 ? 1.2 : 1);
    }
    return OptionalDouble.of(
        metric.equals(RATE) && subscribers == 1 ? FLOOD_TARGETS.getOrDefault(bytes, 1.0) : 1);
  }
}
