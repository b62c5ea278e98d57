package io.kaiku.compat;

import io.kaiku.compat.probe.RegisteredMetrics;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The names in the class {@code MetricNames}, and the type and unit of each metric that a small bus
 * registers: together these determine the name that Prometheus sees.
 */
final class MetricsSurface implements Surface {
  private static final String NAMES = "io/kaiku/node/metrics/MetricNames";

  /** The wait for metrics that are registered only when they are first sampled. */
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  @Override
  public String name() {
    return "metrics";
  }

  @Override
  public List<String> describe(Build build) throws Exception {
    Set<String> lines = new TreeSet<>(observe(build, registered -> false));
    Set<String> registered = new HashSet<>(lines.stream().map(line -> line.split(" ")[0]).toList());
    declared(build).stream().filter(name -> !registered.contains(name)).forEach(lines::add);
    return List.copyOf(lines);
  }

  @Override
  public List<String> shown(List<String> released, UserDocs docs) {
    Set<String> words = new HashSet<>(docs.words("[a-z][a-z0-9_]*"));
    // A table can abbreviate several names, as in gossipsub_rpc_{received,sent}_total.
    for (String names : docs.words("\\w+\\{[\\w,]+}\\w*")) {
      String[] parts = names.split("[{}]", -1);
      Stream.of(parts[1].split(",")).forEach(one -> words.add(parts[0] + one + parts[2]));
    }
    return released.stream().filter(line -> !Collections.disjoint(namesOf(line), words)).toList();
  }

  @Override
  public List<Break> breaks(List<String> released, Build current) throws Exception {
    List<String> missing = new ArrayList<>(released);
    missing.removeAll(declared(current));
    missing.removeAll(
        observe(
            current,
            registered ->
                missing.stream()
                    .allMatch(line -> registered.contains(line) || !line.contains(" "))));
    return missing.stream()
        .map(line -> new Break(line, line + ": removed", namesOf(line)))
        .toList();
  }

  /** Returns the names that a metric can have in Prometheus, and its name in Kamon. */
  private static List<String> namesOf(String line) {
    String name = line.split(" ")[0];
    return Stream.concat(
            Stream.of("", "_total", "_bytes", "_bytes_total", "_seconds", "_seconds_total")
                .map(suffix -> name.replaceAll("\\W", "_") + suffix),
            Stream.of(name))
        .toList();
  }

  private static List<String> declared(Build build) throws IOException {
    return ApiTypes.read(Objects.requireNonNull(build.classFiles().get(NAMES), NAMES))
        .fields
        .stream()
        .filter(field -> field.value instanceof String)
        .map(field -> (String) field.value)
        .toList();
  }

  private static List<String> observe(Build build, Predicate<List<String>> complete)
      throws Exception {
    try (var data = new WorkDirectory();
        ProbeProcess child =
            ProbeProcess.probe(build, RegisteredMetrics.class, data.path().toString())) {
      child.await("ready");
      child.await("metric", complete, TIMEOUT);
      child.finish();
      return child.printed("metric");
    }
  }
}
