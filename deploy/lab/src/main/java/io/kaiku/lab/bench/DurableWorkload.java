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
  RESTART,
  LEADER_SITE,
  OTHER_SITE,
  IDLE,
  IDLE_CONSUMERS;

  /** The events a second whose latency is measured, and of the live traffic during a catch-up. */
  static final int LIVE_RATE = 1_000;

  /** The least events a second with the default handler, which allows 10,000. */
  static final int CONCURRENT_TARGET = 8_000;

  /** The round trip between two sites, unless an option gives another. */
  static final int SITES_ROUND_TRIP_MS = 80;

  static final int IDLE_TOPICS = 1_000;
  static final int CONSUMER_PROCESSES = 10;

  static final Metric RATE_CPU = new Metric("cpuMicrosPerEvent", "CPU µs/event", false);
  static final Metric LATENCY_CPU =
      new Metric("latencyCpuMicrosPerEvent", "CPU µs/event at 1000/s", false);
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
  static final Metric LEADER_TRIPS =
      new Metric("leaderSiteRoundTrips", "trips at leader, 1000/s", false);
  static final Metric LEADER_QUIET_TRIPS =
      new Metric("leaderSiteQuietRoundTrips", "trips at leader, singly", false);
  static final Metric OTHER_TRIPS =
      new Metric("otherSiteRoundTrips", "trips elsewhere, 1000/s", false);
  static final Metric OTHER_QUIET_TRIPS =
      new Metric("otherSiteQuietRoundTrips", "trips elsewhere, singly", false);
  static final Metric IDLE_CPU = new Metric("idleCpuPercent", "idle % of a core", false);
  static final Metric IDLE_TRAFFIC = new Metric("idleBytesPerSecond", "idle bytes/s sent", false);
  static final Metric IDLE_HEAP = new Metric("idleHeapMiB", "idle heap MiB", false);

  static final Metric CONSUMER_CORES =
      new Metric("idleConsumerCores", "cores, idle consumers", false);
  static final Metric CONSUMER_KEEPER_CORES =
      new Metric("idleConsumerKeeperCores", "cores of their keepers", false);

  boolean isIdle() {
    return this == IDLE || this == IDLE_CONSUMERS;
  }

  /**
   * Returns whether the rivals run it too. Such workloads share their servers, and each other one
   * starts its own.
   */
  boolean hasRivals() {
    return this == THROUGHPUT || this == LATENCY || this == CATCH_UP;
  }

  /** Returns whether each keeper is in a data centre of its own. */
  boolean hasSites() {
    return this == LEADER_SITE || this == OTHER_SITE;
  }

  /** Returns the name in options. */
  String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
