package io.kaiku.lab.sim.gossip;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.lab.sim.gossip.ScenarioCounters.Of;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * What came of a scenario: as JSON, as text, and as a plot. Nothing in it depends on the machine.
 */
record ScenarioReport(Scenario scenario, ScenarioCounters sums) {
  /** The criterion of the evaluation of gossipsub v1.1. */
  boolean passed() {
    return sums.total(Of.LATENCY) == sums.total(Of.DUE) && latencyMs(0.99) <= Scenario.DEADLINE_MS;
  }

  int latencyMs(double share) {
    return sums.quantile(Of.LATENCY, share);
  }

  double copies() {
    return ratio(sums.total(Of.COPIES), sums.total(Of.FIRST_COPIES));
  }

  /** Copies of one message between each pair of data centres, in both directions together. */
  Map<String, Double> crossings() {
    Map<String, Double> pairs = new LinkedHashMap<>();
    int places = scenario.dataCentres;
    for (int one = 0; one < places; one++) {
      for (int other = one + 1; other < places; other++) {
        long copies =
            sums.at(Of.CROSSINGS, one * places + other)
                + sums.at(Of.CROSSINGS, other * places + one);
        pairs.put(
            scenario.dataCentre(one) + "-" + scenario.dataCentre(other),
            ratio(copies, scenario.messages));
      }
    }
    return pairs;
  }

  /** Copies of one message that enter each data centre but its own. */
  double entries() {
    return rounded(
        crossings().values().stream().mapToDouble(copies -> copies).sum()
            / Math.max(1, scenario.dataCentres - 1));
  }

  /** The share of sybils in the meshes of their victims, each second up to the last publish. */
  List<Double> sybilShares() {
    return bySecond(Of.SYBILS_IN_MESH, Of.MESH);
  }

  /** The mean latency of what was published in each second: it shows an attack, and its end. */
  List<Double> meanLatenciesMs() {
    return bySecond(Of.DELAY, Of.DELIVERIES);
  }

  private List<Double> bySecond(Of part, Of whole) {
    return IntStream.rangeClosed(
            0, (int) (scenario.publishedMicros(scenario.messages - 1) / 1_000_000))
        .mapToObj(second -> ratio(sums.at(part, second), sums.at(whole, second)))
        .toList();
  }

  @SuppressWarnings("EnumOrdinal")
  Map<String, Long> refused() {
    Map<String, Long> counts = new LinkedHashMap<>();
    for (DropReason why : DropReason.values()) {
      long count = sums.at(Of.REFUSED, why.ordinal());
      if (count > 0) {
        counts.put(why.name().toLowerCase(Locale.ROOT), count);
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
            .put("due", sums.total(Of.DUE))
            .put("delivered", sums.total(Of.LATENCY))
            .put(
                "latencyMs",
                JsonFields.document()
                    .put("p50", latencyMs(0.5))
                    .put("p90", latencyMs(0.9))
                    .put("p99", latencyMs(0.99))
                    .put("max", latencyMs(1)))
            .put("meanLatencyMsBySecond", meanLatenciesMs())
            .put("copiesPerDelivery", copies())
            .put("medianHop", sums.quantile(Of.HOPS, 0.5))
            .put("lastHop", sums.quantile(Of.HOPS, 1))
            .put("controlBytesPerDelivery", controlBytes())
            .put("exchangeDials", sums.total(Of.EXCHANGE_DIALS))
            .put("refused", refused())
            .put("copiesPerPairOfDataCentres", crossings())
            .put("copiesIntoEachDataCentre", entries());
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
  hops           median %d, last %d
  a delivery     %.3f copies, %.0f bytes of control
  refused        %s
""",
            scenario.name,
            scenario.seed,
            scenario.honest,
            scenario.attack.sybils(),
            scenario.messages,
            sums.total(Of.LATENCY),
            sums.total(Of.DUE),
            passed() ? "passed" : "FAILED (all are due, with p99 <= 6 s)",
            latencyMs(0.5),
            latencyMs(0.9),
            latencyMs(0.99),
            latencyMs(1),
            sums.quantile(Of.HOPS, 0.5),
            sums.quantile(Of.HOPS, 1),
            copies(),
            controlBytes(),
            listed(refused()));
    if (scenario.dataCentres > 1) {
      text +=
          format(
              "  data centres   %.3f copies enter each; between %s\n",
              entries(), listed(crossings()));
    }
    if (scenario.attack.sybils() > 0) {
      text +=
          format(
              "  sybils         %.0f %% of meshes at most, %.0f %% at the last publish\n",
              100 * Collections.max(sybilShares()), 100 * sybilShares().getLast());
    }
    return text.stripTrailing();
  }

  /** The share of deliveries over time, and below it that of sybils in meshes. */
  String svg() {
    List<Double> delivered = new ArrayList<>();
    long sum = 0;
    for (long count : sums.row(Of.LATENCY)) {
      sum += count;
      delivered.add(ratio(sum, sums.total(Of.DUE)));
    }
    boolean attacked = scenario.attack.sybils() > 0;
    return format(
"""
<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 %d" font-family="sans-serif" font-size="13">
<rect width="100%%" height="100%%" fill="white"/>
%s%s</svg>
""",
        attacked ? 600 : 300,
        plot(0, "Deliveries, by the time since the publish", "ms", delivered),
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
    return ratio(sums.total(Of.CONTROL_BYTES), sums.total(Of.FIRST_COPIES));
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
