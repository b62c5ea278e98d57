package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.cluster.Purpose;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * The cost of the members of a cluster during one phase.
 *
 * @param cpuSeconds the CPU time of all processes
 * @param heapBytes the live heap of all members at the end
 * @param before the counters of each member at the start
 * @param after the same at the end
 */
record ClusterPhase(
    String name,
    double seconds,
    double cpuSeconds,
    long heapBytes,
    List<JsonNode> before,
    List<JsonNode> after) {

  /** A figure of each member. The mean and the maximum exclude the seed and the watcher. */
  private record Spread(double mean, double max, double seed, double watcher) {
    JsonFields json() {
      return JsonFields.document()
          .put("mean", round(mean))
          .put("max", round(max))
          .put("seed", round(seed))
          .put("watcher", round(watcher));
    }
  }

  JsonFields json() {
    var sent = JsonFields.document();
    for (Purpose purpose : Purpose.values()) {
      sent.put(
          purpose.key(),
          JsonFields.document()
              .put("messagesPerSecond", rate("messages", purpose).json())
              .put("bytesPerSecond", rate("bytes", purpose).json()));
    }
    return JsonFields.document()
        .put("phase", name)
        .put("connections", connections().json())
        .put("sent", sent)
        .put("cpuMillisPerSecond", round(cpuMillisPerSecond()))
        .put("heapKiB", heapKiB());
  }

  /** Returns the cells of this phase in a table, by the label of their row. */
  Map<String, String> cells() {
    Map<String, String> cells = new LinkedHashMap<>();
    Spread connections = connections();
    cells.put("connections", String.format(Locale.ROOT, "%.1f", connections.mean));
    cells.put("connections, busiest member", String.format(Locale.ROOT, "%.0f", connections.max));
    for (Purpose purpose : Purpose.values()) {
      cells.put(
          purpose.label() + ", messages/s (B/s)",
          String.format(
              Locale.ROOT,
              "%.1f (%,.0f)",
              rate("messages", purpose).mean,
              rate("bytes", purpose).mean));
    }
    Spread total = rate("bytes", Purpose.values());
    cells.put("all control traffic, B/s", String.format(Locale.ROOT, "%,.0f", total.mean));
    cells.put(
        "all control traffic of the busiest member, B/s",
        String.format(Locale.ROOT, "%,.0f", total.max));
    cells.put(
        "all control traffic of the seed, B/s", String.format(Locale.ROOT, "%,.0f", total.seed));
    cells.put("CPU, ms/s", String.format(Locale.ROOT, "%.1f", cpuMillisPerSecond()));
    cells.put("heap, KiB", String.format(Locale.ROOT, "%,d", heapKiB()));
    return cells;
  }

  private Spread connections() {
    return spread(member -> after.get(member).required("connections").asDouble());
  }

  private Spread rate(String unit, Purpose... purposes) {
    return spread(
        member ->
            (total(after.get(member), unit, purposes) - total(before.get(member), unit, purposes))
                / seconds);
  }

  private static long total(JsonNode member, String unit, Purpose... purposes) {
    return Arrays.stream(purposes)
        .mapToLong(purpose -> member.required(purpose.key()).required(unit).asLong())
        .sum();
  }

  private Spread spread(IntToDoubleFunction ofMember) {
    int last = after.size() - 1;
    var ordinary = IntStream.range(1, last).mapToDouble(ofMember).summaryStatistics();
    return new Spread(
        ordinary.getAverage(),
        ordinary.getMax(),
        ofMember.applyAsDouble(0),
        ofMember.applyAsDouble(last));
  }

  private double cpuMillisPerSecond() {
    return 1e3 * cpuSeconds / seconds / after.size();
  }

  private long heapKiB() {
    return heapBytes / after.size() / 1_024;
  }

  private static double round(double value) {
    return Math.round(100 * value) / 100.0;
  }
}
