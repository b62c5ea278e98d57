package io.kaiku.lab.sim.gossip;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Counter;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Formats the results of a scenario as JSON, text or an SVG plot. The results do not depend on the
 * host machine.
 */
record ScenarioReport(Scenario scenario, ScenarioCounters counters) {
  /**
   * Returns whether all expected deliveries were made with a p99 of at most 6 s, the criterion of
   * the gossipsub v1.1 evaluation report, and every event stream is complete.
   */
  boolean passed() {
    return counters.total(Counter.LATENCY) == counters.total(Counter.EXPECTED)
        && latencyMs(0.99) <= Scenario.DEADLINE_MS
        && streamFaults().values().stream().allMatch(count -> count == 0);
  }

  /** Returns the mean time from a publish until the last peer that expects the message has it. */
  double allReachedMs() {
    return ratio(counters.total(Counter.LAST_DELIVERY), scenario.messages);
  }

  /** Returns the number of numbered events with each kind of fault, summed over all subscribers. */
  Map<String, Long> streamFaults() {
    Map<String, Long> faults = new LinkedHashMap<>();
    Stream.of(Counter.LOST, Counter.MISSED, Counter.DUPLICATED, Counter.REORDERED, Counter.INVENTED)
        .forEach(kind -> faults.put(kind.name().toLowerCase(Locale.ROOT), counters.total(kind)));
    return faults;
  }

  int latencyMs(double share) {
    return counters.quantile(Counter.LATENCY, share);
  }

  double copiesPerDelivery() {
    return ratio(counters.total(Counter.COPIES), counters.total(Counter.FIRST_COPIES));
  }

  /**
   * Returns the mean copies per message between each pair of data centres, counting both
   * directions.
   */
  Map<String, Double> copiesBetweenDataCentres() {
    Map<String, Double> pairs = new LinkedHashMap<>();
    int dataCentres = scenario.dataCentres;
    for (int one = 0; one < dataCentres; one++) {
      for (int other = one + 1; other < dataCentres; other++) {
        long copies =
            counters.at(Counter.CROSSINGS, one * dataCentres + other)
                + counters.at(Counter.CROSSINGS, other * dataCentres + one);
        pairs.put(
            scenario.dataCentre(one) + "-" + scenario.dataCentre(other),
            ratio(copies, scenario.messages));
      }
    }
    return pairs;
  }

  /** Returns the mean copies per message that enter each data centre other than the publisher's. */
  double copiesPerDataCentre() {
    return rounded(
        copiesBetweenDataCentres().values().stream().mapToDouble(copies -> copies).sum()
            / Math.max(1, scenario.dataCentres - 1));
  }

  /**
   * Returns the share of sybils in their victims' meshes, for each second up to the last publish.
   */
  List<Double> sybilShares() {
    return bySecond(Counter.SYBILS_IN_MESH, Counter.MESH);
  }

  /**
   * Returns the mean latency of the messages published in each second, which shows when an attack
   * starts and ends.
   */
  List<Double> meanLatenciesMs() {
    return bySecond(Counter.DELAY, Counter.DELIVERIES);
  }

  private List<Double> bySecond(Counter part, Counter whole) {
    return IntStream.rangeClosed(
            0, (int) (scenario.publishedMicros(scenario.messages - 1) / 1_000_000))
        .mapToObj(second -> ratio(counters.at(part, second), counters.at(whole, second)))
        .toList();
  }

  @SuppressWarnings("EnumOrdinal")
  Map<String, Long> rejections() {
    Map<String, Long> counts = new LinkedHashMap<>();
    for (DropReason reason : DropReason.values()) {
      long count = counters.at(Counter.REJECTED, reason.ordinal());
      if (count > 0) {
        counts.put(reason.name().toLowerCase(Locale.ROOT), count);
      }
    }
    return counts;
  }

  JsonFields document() {
    JsonFields all =
        JsonFields.document()
            .put("scenario", scenario.name)
            .put("seed", scenario.seed)
            .put("peers", scenario.honest)
            .put("sybils", scenario.attack.sybils())
            .put("messages", scenario.messages)
            .put("passed", passed())
            .put("due", counters.total(Counter.EXPECTED))
            .put("delivered", counters.total(Counter.LATENCY))
            .put(
                "latencyMs",
                JsonFields.document()
                    .put("p50", latencyMs(0.5))
                    .put("p90", latencyMs(0.9))
                    .put("p99", latencyMs(0.99))
                    .put("max", latencyMs(1)))
            .put("allReachedMs", allReachedMs())
            .put("crashes", counters.total(Counter.CRASHES))
            .put("outages", counters.total(Counter.OUTAGES))
            .put("meanLatencyMsBySecond", meanLatenciesMs())
            .put("copiesPerDelivery", copiesPerDelivery())
            .put("medianHop", counters.quantile(Counter.HOPS, 0.5))
            .put("lastHop", counters.quantile(Counter.HOPS, 1))
            .put("controlBytesPerDelivery", controlBytes())
            .put("exchangeDials", counters.total(Counter.EXCHANGE_DIALS))
            .put("refused", rejections())
            .put("copiesPerPairOfDataCentres", copiesBetweenDataCentres())
            .put("copiesIntoEachDataCentre", copiesPerDataCentre());
    if (scenario.ordered) {
      JsonFields streams =
          JsonFields.document()
              .put("subscriptions", counters.total(Counter.HISTORIES))
              .put("delivered", counters.total(Counter.CHECKED))
              .put("repaired", counters.total(Counter.REPAIRED))
              .put("catchUpMs", counters.total(Counter.CATCH_UP_MS));
      streamFaults().forEach(streams::put);
      all.put("streams", streams);
    }
    return scenario.attack.sybils() == 0
        ? all
        : all.put("sybilShareOfMeshesBySecond", sybilShares());
  }

  String text() {
    String text =
        format(
"""
%s, seed %d: %d peers, %d sybils, %d messages
  delivered      %d of %d: %s
  latency        p50 %d ms, p90 %d, p99 %d, max %d
  all reached    %.0f ms after a publish, on average
  hops           median %d, last %d
  per delivery   %.3f copies, %.0f control bytes
  rejected       %s
""",
            scenario.name,
            scenario.seed,
            scenario.honest,
            scenario.attack.sybils(),
            scenario.messages,
            counters.total(Counter.LATENCY),
            counters.total(Counter.EXPECTED),
            passed() ? "passed" : "FAILED (requires all deliveries, with p99 <= 6 s)",
            latencyMs(0.5),
            latencyMs(0.9),
            latencyMs(0.99),
            latencyMs(1),
            allReachedMs(),
            counters.quantile(Counter.HOPS, 0.5),
            counters.quantile(Counter.HOPS, 1),
            copiesPerDelivery(),
            controlBytes(),
            listed(rejections()));
    if (counters.total(Counter.CRASHES) + counters.total(Counter.OUTAGES) > 0) {
      text +=
          format(
              "  faults         %d crashes, %d outages\n",
              counters.total(Counter.CRASHES), counters.total(Counter.OUTAGES));
    }
    if (scenario.ordered) {
      text +=
          format(
              "  streams        %d events in %d subscriptions: %s\n  repaired       %d events%s\n",
              counters.total(Counter.CHECKED),
              counters.total(Counter.HISTORIES),
              listed(streamFaults()),
              counters.total(Counter.REPAIRED),
              counters.total(Counter.OUTAGES) == 0
                  ? ""
                  : ", at most " + counters.total(Counter.CATCH_UP_MS) + " ms after an outage");
    }
    if (scenario.dataCentres > 1) {
      text +=
          format(
              "  data centres   %.3f copies enter each; between %s\n",
              copiesPerDataCentre(), listed(copiesBetweenDataCentres()));
    }
    if (scenario.attack.sybils() > 0) {
      text +=
          format(
              "  sybils         %.0f %% of meshes at most, %.0f %% at the last publish\n",
              100 * Collections.max(sybilShares()), 100 * sybilShares().getLast());
    }
    return text.stripTrailing();
  }

  /**
   * Plots the cumulative share of deliveries over latency, and below it the share of sybils in
   * meshes.
   */
  String svg() {
    List<Double> delivered = new ArrayList<>();
    long sum = 0;
    for (long count : counters.row(Counter.LATENCY)) {
      sum += count;
      delivered.add(ratio(sum, counters.total(Counter.EXPECTED)));
    }
    boolean attacked = scenario.attack.sybils() > 0;
    return format(
"""
<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 %d" font-family="sans-serif" font-size="13">
<rect width="100%%" height="100%%" fill="white"/>
%s%s</svg>
""",
        attacked ? 600 : 300,
        plot(0, "Deliveries by time since publishing", "ms", delivered),
        attacked ? plot(300, "Sybils in the meshes of their victims", "s", sybilShares()) : "");
  }

  private static String plot(int top, String title, String unit, List<Double> shares) {
    var svg =
        new StringBuilder(
            format(
                "<g transform='translate(70 %d)'><text y='-20' font-weight='bold'>%s</text>\n",
                top + 50, title));
    int last = Math.max(4, Math.ceilDiv(shares.size() - 1, 4) * 4);
    for (int i = 0; i <= 4; i++) {
      svg.append(
          format(
"""
<path d="M0 %d h600" stroke="#ddd"/><text x="-8" y="%d" text-anchor="end">%d %%</text>
<text x="%d" y="222" text-anchor="middle">%d %s</text>
""",
              50 * i, 50 * i + 4, 100 - 25 * i, 150 * i, last * i / 4, unit));
    }
    svg.append("<polyline fill='none' stroke='#0b6bcb' stroke-width='2' points='");
    for (int at = 0; at < shares.size(); at++) {
      svg.append(format("%.1f,%.1f ", 600.0 * at / last, 200 - 200 * shares.get(at)));
    }
    return svg.append("'/></g>\n").toString();
  }

  private double controlBytes() {
    return ratio(counters.total(Counter.CONTROL_BYTES), counters.total(Counter.FIRST_COPIES));
  }

  private static String listed(Map<String, ?> all) {
    return all.entrySet().stream()
        .map(one -> one.getKey() + " " + one.getValue())
        .collect(Collectors.joining(", "));
  }

  private static double ratio(long part, long whole) {
    return whole == 0 ? 0 : rounded((double) part / (double) whole);
  }

  private static double rounded(double value) {
    return Math.round(1_000 * value) / 1_000.0;
  }

  @SuppressWarnings("AnnotateFormatMethod")
  private static String format(String pattern, Object... values) {
    return String.format(Locale.ROOT, pattern, values);
  }
}
