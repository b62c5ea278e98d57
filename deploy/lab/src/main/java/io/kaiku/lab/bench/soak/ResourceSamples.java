package io.kaiku.lab.bench.soak;

import io.kaiku.app.cli.JsonFields;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The samples from after the warm-up, one for each round, and the verdicts on them. */
public final class ResourceSamples {
  /**
   * The heap that a departed peer may leave in the tables whose bounds no setting lowers: the
   * outcomes of dials, the high-water marks against replays, and the streams of a durable topic.
   */
  private static final int BYTES_PER_VISITOR = 1 << 10;

  /**
   * The two verifiers of a process cache the keys of 256 authors each, which takes most of an hour
   * to fill.
   */
  private static final int CACHED_KEYS = 512;

  private static final int BYTES_PER_KEY = 1_536;

  private final Map<String, Map<Resource, List<Double>>> series = new LinkedHashMap<>();
  private final List<Double> loads = new ArrayList<>();
  private final Map<String, Long> idleHeaps = new HashMap<>();
  private long visitors;

  private record Row(String process, Resource resource, Trend trend, String verdict) {}

  /** Records the heap of a process before any traffic. That part cannot grow with the load. */
  public void setIdleHeap(String process, long bytes) {
    idleHeaps.put(process, bytes);
  }

  /**
   * Adds the samples of a round.
   *
   * @param load the events and calls per second that the round has achieved
   */
  public void add(double load, long newVisitors, Map<String, Map<Resource, Long>> byProcess) {
    loads.add(load);
    visitors += newVisitors;
    byProcess.forEach(
        (process, sample) ->
            sample.forEach(
                (resource, value) ->
                    series
                        .computeIfAbsent(process, name -> new EnumMap<>(Resource.class))
                        .computeIfAbsent(resource, same -> new ArrayList<>())
                        .add((double) value)));
  }

  /** Returns whether there are enough samples for verdicts. */
  public boolean areJudged() {
    return loads.size() >= Trend.MIN_SAMPLES;
  }

  /** Returns the resources that grow, such as "heap of keeper-eu". */
  public List<String> leaks() {
    return rows().stream()
        .filter(row -> row.verdict.equals("grows"))
        .map(row -> row.resource.label() + " of " + row.process)
        .toList();
  }

  /** Returns the levels and the verdict for each resource of each process. */
  public List<JsonFields> json() {
    return rows().stream()
        .map(
            row ->
                JsonFields.document()
                    .put("process", row.process)
                    .put("resource", row.resource.label())
                    .put(
                        "levels",
                        List.of(
                            Math.round(row.trend.first()),
                            Math.round(row.trend.second()),
                            Math.round(row.trend.third())))
                    .put("verdict", row.verdict.isEmpty() ? null : row.verdict))
        .toList();
  }

  /** Returns the same as a table, with sizes in MiB. */
  public List<String> lines() {
    List<String> lines = new ArrayList<>();
    for (Row row : rows()) {
      lines.add(
          line(
              row.process,
              row.resource.label(),
              row.resource.format(row.trend.first()),
              row.resource.format(row.trend.second()),
              row.resource.format(row.trend.third()),
              row.verdict));
    }
    if (!lines.isEmpty()) {
      lines.addFirst(line("process", "sizes in MiB", "first", "second", "third", ""));
    }
    if (!areJudged()) {
      lines.add(
          "resources are not judged: that needs "
              + Trend.MIN_SAMPLES
              + " rounds after the warm-up, and the run had "
              + loads.size());
    }
    return lines;
  }

  private static String line(Object... cells) {
    return String.format(Locale.ROOT, "%-13s %-12s %8s %8s %8s  %s", cells).stripTrailing();
  }

  private List<Row> rows() {
    List<Row> rows = new ArrayList<>();
    series.forEach(
        (process, resources) ->
            resources.forEach(
                (resource, samples) -> {
                  if (resource.isJudged() || samples.getLast() > 0) {
                    Trend trend = Trend.of(samples);
                    rows.add(
                        new Row(process, resource, trend, verdictOn(process, resource, trend)));
                  }
                }));
    return rows;
  }

  private String verdictOn(String process, Resource resource, Trend trend) {
    if (!areJudged() || !resource.isJudged()) {
      return "";
    }
    double visitorBytes =
        (double) visitors * BYTES_PER_VISITOR
            + (double) Math.min(visitors, CACHED_KEYS) * BYTES_PER_KEY;
    boolean grows =
        resource == Resource.HEAP
            ? trend
                .above(idleHeaps.getOrDefault(process, 0L))
                .grows(resource.tolerance + visitorBytes / 3, Trend.of(loads))
            : trend.grows(resource.tolerance);
    return grows ? "grows" : "flat";
  }
}
