package io.kaiku.lab.bench.compare;

import java.util.OptionalDouble;

/** A workload, with Kaiku's targets for it. It is a key of the result table, and needs equals. */
public interface BenchCase {
  /** Returns a workload without targets. */
  static BenchCase titled(String title) {
    record Titled(String title) implements BenchCase {}
    return new Titled(title);
  }

  String title();

  /** Returns whether Kaiku is compared with a system, which otherwise is only shown. */
  default boolean isRival(String system) {
    return true;
  }

  /** Returns the least {@link Metric#ratio} to a rival that Kaiku should reach, if there is one. */
  default OptionalDouble target(Metric metric, String rival) {
    return OptionalDouble.empty();
  }

  /** Returns the worst value that Kaiku should have, whatever the rivals reach, if there is one. */
  default OptionalDouble bound(Metric metric) {
    return OptionalDouble.empty();
  }
}
