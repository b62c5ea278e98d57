package io.kaiku.natlab;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Collects times on the monotonic clock that all processes of a machine share. Thread-safe. */
final class Latencies {
  private final List<Long> nanos = new ArrayList<>();

  synchronized void addSince(long startNanos) {
    nanos.add(System.nanoTime() - startNanos);
  }

  synchronized int size() {
    return nanos.size();
  }

  /** Removes all times, and returns percentiles in nanoseconds of those after the first ones. */
  synchronized Map<String, Long> take(int skipped) {
    List<Long> sorted = nanos.stream().skip(skipped).sorted().toList();
    nanos.clear();
    int size = sorted.size();
    return size == 0
        ? Map.of()
        : Map.of(
            "p50",
            sorted.get(size / 2),
            "p90",
            sorted.get(size * 9 / 10),
            "p99",
            sorted.get(size * 99 / 100),
            "max",
            sorted.getLast());
  }
}
