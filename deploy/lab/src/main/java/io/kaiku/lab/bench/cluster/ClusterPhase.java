package io.kaiku.lab.bench.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.SampleSeries;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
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
          .put("mean", SampleSeries.rounded(mean))
          .put("max", SampleSeries.rounded(max))
          .put("seed", SampleSeries.rounded(seed))
          .put("watcher", SampleSeries.rounded(watcher));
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
        .put("cpuMillisPerSecond", SampleSeries.rounded(cpuMillisPerSecond()))
        .put("heapKiB", heapKiB());
  }

  /** Adds the rows of this phase in the table. */
  void addTo(Figures figures) {
    BiConsumer<String, Double> row =
        (label, value) -> figures.put(Metric.cost(label, label), value);
    row.accept("connections", connections().mean);
    row.accept("connections, busiest member", connections().max);
    for (Purpose purpose : Purpose.values()) {
      row.accept(purpose.label() + ", messages/s", rate("messages", purpose).mean);
      row.accept(purpose.label() + ", B/s", rate("bytes", purpose).mean);
    }
    Spread total = rate("bytes", Purpose.values());
    row.accept("all control traffic, B/s", total.mean);
    row.accept("all control traffic of the busiest member, B/s", total.max);
    row.accept("all control traffic of the seed, B/s", total.seed);
    row.accept("CPU, ms/s", cpuMillisPerSecond());
    row.accept("heap, KiB", (double) heapKiB());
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
}
