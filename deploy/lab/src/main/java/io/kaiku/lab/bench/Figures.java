package io.kaiku.lab.bench;

import java.util.List;
import java.util.Map;

/** The results of a benchmark for one event size, one number of copies, and so on. */
interface Figures {
  /** Returns the values of each contender that has any, given a {@link Benchmark.Metric#name}. */
  Map<String, SampleSeries> byContender(String figure);

  /** Returns the same for the run with the long warm-up, if there was one. */
  default Map<String, SampleSeries> afterLongWarmUp(String figure) {
    return Map.of();
  }

  /** Returns the reasons why contenders have no figures. */
  default List<String> failures() {
    return List.of();
  }
}
