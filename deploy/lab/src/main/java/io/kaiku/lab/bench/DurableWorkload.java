package io.kaiku.lab.bench;

import io.kaiku.lab.bench.Benchmark.Metric;
import java.util.Locale;

/**
 * The workloads of {@code kaiku bench durable}, in the order in which they run, and their figures.
 */
enum DurableWorkload {
  THROUGHPUT,
  LATENCY,
  CATCH_UP,
  CONCURRENT,
  RESTART;

  /** The events a second whose latency is measured, and of the live traffic during a catch-up. */
  static final int LIVE_RATE = 1_000;

  /** The least events a second with the default handler, which allows 10,000. */
  static final int CONCURRENT_TARGET = 8_000;

  static final Metric RATE_CPU = new Metric("cpuMicrosPerEvent", "CPU µs/event", false);
  static final Metric CATCH_UP_RATE = new Metric("catchUpMiBPerSecond", "catch-up MiB/s", true);
  static final Metric CATCH_UP_CPU =
      new Metric("catchUpCpuMicrosPerEvent", "catch-up CPU µs/event", false);
  static final Metric CATCH_UP_P99 =
      new Metric("catchUpP99Micros", "p99 µs during catch-up", false);
  static final Metric CONCURRENT_RATE =
      new Metric("concurrentEventsPerSecond", "concurrent events/s", true);
  static final Metric CONCURRENT_CPU =
      new Metric("concurrentCpuMicrosPerEvent", "concurrent CPU µs/event", false);
  static final Metric RESTART_TIME = new Metric("restartMillis", "restart ms", false);
  static final Metric HEAP_AT_TENTH =
      new Metric("heapMiBAtTenth", "heap MiB, tenth of store", false);
  static final Metric HEAP = new Metric("heapMiB", "heap MiB, whole store", false);

  /** Returns the name in options. */
  String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
