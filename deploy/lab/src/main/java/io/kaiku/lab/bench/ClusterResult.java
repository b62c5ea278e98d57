package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;

/**
 * The measurements of one cluster.
 *
 * @param deliveries the published events, times the members that are due each
 * @param reporting the members whose reports the watcher had at the end
 * @param responding the members that responded to the watcher's call to all providers
 */
record ClusterResult(
    int peers,
    double joinSeconds,
    long deliveries,
    DeliveryFaults faults,
    int reporting,
    int responding,
    List<ClusterPhase> phases) {

  /** Describes everything that went wrong. */
  List<String> failures() {
    List<String> failures = new ArrayList<>();
    if (!faults.equals(DeliveryFaults.NONE)) {
      failures.add("the events of " + peers + " peers had faults: " + faults.describe());
    }
    if (reporting != peers) {
      failures.add("the overlay monitor had reports of " + reporting + " of " + peers + " peers");
    }
    if (responding != peers) {
      failures.add("a call to all providers reached " + responding + " of " + peers + " peers");
    }
    return failures;
  }

  JsonFields json() {
    var json =
        JsonFields.document()
            .put("peers", peers)
            .put("joinSeconds", Math.round(10 * joinSeconds) / 10.0)
            .put("deliveries", deliveries);
    return faults
        .addTo(json)
        .put("reporting", reporting)
        .put("responding", responding)
        .put("phases", phases.stream().map(ClusterPhase::json).toList());
  }

  /** Returns a table with a column for each cluster. */
  static String table(List<ClusterResult> results) {
    List<String> lines = new ArrayList<>();
    addRows(lines, results, ClusterResult::cells);
    for (int i = 0; i < results.getFirst().phases.size(); i++) {
      int phase = i;
      lines.add("");
      lines.add(results.getFirst().phases.get(phase).name() + ", per member");
      addRows(lines, results, result -> result.phases.get(phase).cells());
    }
    return String.join(System.lineSeparator(), lines);
  }

  private static void addRows(
      List<String> lines,
      List<ClusterResult> results,
      Function<ClusterResult, Map<String, String>> cellsOf) {
    List<Map<String, String>> columns = results.stream().map(cellsOf).toList();
    for (String label : columns.getFirst().keySet()) {
      var line = new StringBuilder(String.format(Locale.ROOT, "  %-46s", label));
      columns.forEach(cells -> line.append(String.format(Locale.ROOT, " %16s", cells.get(label))));
      lines.add(line.toString());
    }
  }

  private Map<String, String> cells() {
    Map<String, String> cells = new LinkedHashMap<>();
    cells.put("peers", Integer.toString(peers));
    cells.put("time to join, s", String.format(Locale.ROOT, "%.1f", joinSeconds));
    cells.put("deliveries", String.format(Locale.ROOT, "%,d", deliveries));
    cells.put(
        "missed / duplicated / reordered",
        faults.missed() + " / " + faults.duplicated() + " / " + faults.reordered());
    cells.put("members in the overlay monitor", Integer.toString(reporting));
    cells.put("providers that responded", Integer.toString(responding));
    return cells;
  }
}
