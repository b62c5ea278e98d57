package io.kaiku.lab.bench;

import java.util.List;
import java.util.Map;

/**
 * The results of a benchmark that measured each figure once: for one event size, one number of
 * copies, and so on.
 */
interface Figures {
  /** Returns the value of each contender that has one, given a {@link Benchmark.Metric#name}. */
  Map<String, Double> byContender(String figure);

  /** Returns the reasons why contenders have no figures. */
  default List<String> failures() {
    return List.of();
  }
}
