package io.kaiku.node.metrics;

/**
 * A set of named event counters. Those of a module are exported as the metric {@code kaiku.events},
 * with the name in the tag {@code event}. Thread-safe, and cheap enough for hot paths.
 */
@FunctionalInterface
public interface Counters {

  /**
   * Adds to a counter, which is created on first use. Each name becomes a time series, so take
   * names from a small fixed set. {@link MetricNames} lists the built-in ones.
   */
  void count(String name, long times);

  /** Adds one to a counter. */
  default void count(String name) {
    count(name, 1);
  }

  /** Unregisters the counters when their owner has stopped. Later counts are ignored. */
  default void remove() {}

  /** Returns counters that discard everything. */
  static Counters none() {
    return (name, times) -> {};
  }
}
