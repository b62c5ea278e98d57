package io.kaiku.lab.bench.durable;

import io.kaiku.lab.bench.compare.Metric;
import java.util.Locale;

/**
 * The workloads of {@code kaiku bench durable}, in the order in which they run, and their figures.
 */
public enum DurableWorkload {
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

  /** The round trip between two sites, unless an option gives another. */
  static final int SITES_ROUND_TRIP_MS = 80;

  static final int IDLE_TOPICS = 1_000;
  static final int CONSUMER_PROCESSES = 10;

  static final Metric LATENCY_CPU =
      Metric.cost("latencyCpuMicrosPerEvent", "CPU µs/event at 1000/s");
  public static final Metric CATCH_UP_RATE = Metric.rate("catchUpMiBPerSecond", "catch-up MiB/s");
  static final Metric CATCH_UP_CPU =
      Metric.cost("catchUpCpuMicrosPerEvent", "catch-up CPU µs/event");
  static final Metric CATCH_UP_P99 = Metric.cost("catchUpP99Micros", "p99 µs during catch-up");
  static final Metric CONCURRENT_RATE =
      Metric.rate("concurrentEventsPerSecond", "concurrent events/s");
  static final Metric CONCURRENT_CPU =
      Metric.cost("concurrentCpuMicrosPerEvent", "concurrent CPU µs/event");
  static final Metric RESTART_TIME = Metric.cost("restartMillis", "restart ms");
  static final Metric HEAP_AT_TENTH = Metric.cost("heapMiBAtTenth", "heap MiB, tenth of store");
  static final Metric HEAP = Metric.cost("heapMiB", "heap MiB, whole store");
  static final Metric LEADER_TRIPS = Metric.cost("leaderSiteRoundTrips", "trips at leader, 1000/s");
  static final Metric LEADER_QUIET_TRIPS =
      Metric.cost("leaderSiteQuietRoundTrips", "trips at leader, singly");
  static final Metric OTHER_TRIPS = Metric.cost("otherSiteRoundTrips", "trips elsewhere, 1000/s");
  static final Metric OTHER_QUIET_TRIPS =
      Metric.cost("otherSiteQuietRoundTrips", "trips elsewhere, singly");
  static final Metric IDLE_CPU = Metric.cost("idleCpuPercent", "idle % of a core");
  static final Metric IDLE_TRAFFIC = Metric.cost("idleBytesPerSecond", "idle bytes/s sent");
  static final Metric IDLE_HEAP = Metric.cost("idleHeapMiB", "idle heap MiB");

  static final Metric CONSUMER_CORES = Metric.cost("idleConsumerCores", "cores, idle consumers");
  static final Metric CONSUMER_KEEPER_CORES =
      Metric.cost("idleConsumerKeeperCores", "cores of their keepers");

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
