package io.kaiku.compat;

import io.kaiku.compat.probe.RegisteredMetrics;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The metrics that a running bus registers, each with its type and unit: together these determine
 * the name that Prometheus sees.
 *
 * @param timeout how long to wait for metrics that are registered only when first sampled
 */
record MetricsSurface(Duration timeout) implements Surface {

  MetricsSurface() {
    this(Duration.ofSeconds(20));
  }

  @Override
  public String name() {
    return "metrics";
  }

  @Override
  public List<String> describe(Build build) throws Exception {
    return observe(build, registered -> false);
  }

  @Override
  public Comparison compare(Build current) {
    SortedSet<String> offered = new TreeSet<>();
    return released -> {
      if (!offered.containsAll(released)) {
        offered.addAll(observe(current, registered -> registered.containsAll(released)));
      }
      return Surface.removed(released, List.copyOf(offered));
    };
  }

  private List<String> observe(Build build, Predicate<List<String>> complete) throws Exception {
    try (var data = new WorkDirectory();
        ProbeProcess child =
            ProbeProcess.probe(build, RegisteredMetrics.class, data.path().toString())) {
      child.await("ready");
      child.await("metric", complete, timeout);
      child.finish();
      return child.printed("metric").stream().sorted().toList();
    }
  }
}
