package io.kaiku.node.metrics;

import java.util.List;

/** Mirrors the {@link Series} of this process in a metrics library. Thread-safe. */
public interface MetricExporter {

  /**
   * The upper bounds of a timer's buckets, in seconds. Kamon's Prometheus reporter has the same.
   */
  List<Double> BUCKETS =
      List.of(0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1.0, 2.5, 5.0, 7.5, 10.0);

  /** Returns whether to export a series. */
  default boolean accepts(Series series) {
    return true;
  }

  /** Takes note of a counter whose series appear only with their first count. */
  default void declareCounter(String name, Series.Unit unit) {}

  /** Creates the instrument of a series, or finds it if the series has been added before. */
  Instrument add(Series series);

  /** The mirror of one series. */
  @FunctionalInterface
  interface Instrument {

    /** Adds to a counter, or records the nanoseconds of a timer. */
    default void record(long amount) {}

    /** Takes note of a new {@link Series#value} of a gauge. */
    default void onChanged() {}

    /** Removes the instrument from its library. */
    void remove();
  }
}
