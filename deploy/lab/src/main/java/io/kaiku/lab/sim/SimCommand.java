package io.kaiku.lab.sim;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.sim.DhtSimulation.Faults;
import io.kaiku.lab.sim.DhtSimulation.LookupReport;
import io.kaiku.lab.sim.gossip.ScenarioOptions;
import io.kaiku.lab.stats.Extrapolation;
import io.kaiku.lab.stats.LinearFit;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * The {@code kaiku sim} command, which runs the production protocol state machines in a simulated
 * network with virtual time.
 */
@Command(
    name = "sim",
    description = {
      "Simulate gossipsub or the DHT with up to millions of peers, in virtual time.",
      "The same seed gives the same report."
    },
    footer = {
      "",
      "Examples: kaiku sim steady --peers 10000 --messages 1000",
      "          kaiku sim streams-churn --peers 1000,2000,5000,10000",
      "          kaiku sim covert-flash --svg flash.svg",
      "          kaiku sim dht",
      "          kaiku sim dht --scenario healthy --peers 1000,10000,100000,1000000"
    })
public final class SimCommand implements Callable<Integer> {
  /** The maximum size of a simulated network. Each million peers need about 1 GiB of heap. */
  private static final int MAX_PEERS = 10_000_000;

  private static final Map<String, List<Faults>> SCENARIOS = new LinkedHashMap<>();

  static {
    SCENARIOS.put("healthy", List.of(new Faults("all is well", 0, 0, 0, 0, 0, 1)));
    SCENARIOS.put(
        "dead",
        List.of(
            new Faults("30 % are gone", 30, 0, 0, 0, 0, 1),
            new Faults("30 % say nothing", 0, 30, 0, 0, 0, 1)));
    SCENARIOS.put("sybils", List.of(new Faults("60 sybils at each key", 0, 0, 0, 60, 0, 1)));
    SCENARIOS.put(
        "hostile",
        IntStream.rangeClosed(1, 5)
            .boxed()
            .flatMap(tens -> Stream.of(hostile(10 * tens, 1), hostile(10 * tens, 3)))
            .toList());
    SCENARIOS.put("churn", List.of(new Faults("10 % an hour come and go", 0, 0, 10, 0, 0, 1)));
    SCENARIOS.put("steady-churn", List.of(Faults.ofSteadyChurn(10), Faults.ofSteadyChurn(100)));
  }

  private static final String HEADER =
      "                                                      requests       milliseconds\n"
          + "     peers                              found  hops  mean   p95      mean     p95";

  @Mixin private final ScenarioOptions gossip = new ScenarioOptions();

  private static Faults hostile(int percent, int paths) {
    var name = percent + " % hostile, " + paths + (paths == 1 ? " path" : " paths");
    return new Faults(name, 0, 0, 0, 0, percent, paths);
  }

  @Override
  public Integer call() throws IOException {
    return gossip.run();
  }

  @Command(
      name = "dht",
      description = {
        "Simulate DHT lookups of peers, values and providers, with and without faults.",
        "With four or more values of --peers, extrapolate the lookup time to a billion peers.",
        "healthy: no faults.",
        "dead: 30 %% of the peers refuse connections, or accept them and never respond.",
        "sybils: 60 sybils next to each key hide its records.",
        "hostile: 10 to 50 %% of the peers return only each other; lookups use 1 or 3 disjoint"
            + " paths.",
        "churn: 10 %% of the peers are replaced within an hour.",
        "The churn scenario is limited to 10,000 peers, which take a few minutes.",
        "steady-churn: 10 or 100 %% are replaced each hour, with sampled routing tables, at any"
            + " size."
      })
  int dht(
      @Option(
              names = "--scenario",
              paramLabel = "NAME",
              split = ",",
              description =
                  "Any of healthy, dead, sybils, hostile, churn and steady-churn (default: all).")
          @Nullable List<String> scenarios,
      @Option(
              names = "--peers",
              paramLabel = "N",
              split = ",",
              defaultValue = "1000",
              description =
                  "Number of DHT servers; a million need 1 GiB (default: ${DEFAULT-VALUE}).")
          List<Integer> peers,
      @Option(
              names = "--seed",
              paramLabel = "S",
              defaultValue = "1",
              description = "The random seed (default: ${DEFAULT-VALUE}).")
          long seed,
      @Option(
              names = "--lookups",
              paramLabel = "N",
              defaultValue = "1000",
              description = "Number of lookups (default: ${DEFAULT-VALUE}).")
          int lookups,
      @Mixin OutputOptions outputOptions) {
    check(peers, 100, MAX_PEERS, "--peers");
    check(List.of(lookups), 1, 1_000_000, "--lookups");
    var chosen = scenarios == null ? List.copyOf(SCENARIOS.keySet()) : scenarios;
    for (var name : chosen) {
      if (!SCENARIOS.containsKey(name)) {
        throw new CommandException(
            ExitCode.USAGE,
            "--scenario must be one of " + String.join(", ", SCENARIOS.keySet()) + ", not " + name);
      }
      SCENARIOS
          .get(name)
          .forEach(faults -> DhtSimulation.requireRoom(Collections.max(peers), faults));
    }
    var output = outputOptions.output();
    if (!output.isJson()) {
      output.stream().println(HEADER);
    }
    var healthy = new ArrayList<LookupReport>();
    var lookupMs = new LinkedHashMap<Faults, SortedMap<Integer, Double>>();
    for (var name : chosen) {
      for (int size : peers) {
        for (var faults : SCENARIOS.getOrDefault(name, List.of())) {
          var report = DhtSimulation.run(size, seed, lookups, faults);
          output.event(fields(name, faults, seed, lookups, report), () -> row(faults, report));
          lookupMs
              .computeIfAbsent(faults, first -> new TreeMap<>())
              .put(report.peers(), report.millis().mean());
          if (report.greedyHops() > 0) {
            healthy.add(report);
          }
        }
      }
    }
    lookupMs.forEach((faults, bySize) -> printExtrapolation(faults, bySize, output));
    printScaling(healthy, output);
    return ExitCode.OK;
  }

  private static void check(List<Integer> values, int min, int max, String option) {
    for (int value : values) {
      if (value < min || value > max) {
        throw new CommandException(
            ExitCode.USAGE, option + " must be from " + min + " to " + max + ", not " + value);
      }
    }
  }

  private static JsonFields fields(
      String scenario, Faults faults, long seed, int lookups, LookupReport report) {
    return JsonFields.event("sim")
        .put("scenario", scenario)
        .put("trouble", faults.name())
        .put("peers", report.peers())
        .put("seed", seed)
        .put("lookups", lookups)
        .put("foundPercent", report.foundPercent())
        .put("hops", report.hops())
        .put("greedyHops", report.greedyHops() > 0 ? report.greedyHops() : null)
        .put("deadPercent", report.deadPercent())
        .put("questions", report.requests().mean())
        .put("questionsP95", report.requests().p95())
        .put("millis", report.millis().mean())
        .put("millisP95", report.millis().p95());
  }

  private static String row(Faults faults, LookupReport report) {
    return String.format(
        Locale.ROOT,
        "%,10d  %-26s %6.1f %%  %4.1f  %4.0f  %4d  %8.0f  %6d",
        report.peers(),
        faults.name(),
        report.foundPercent(),
        report.hops(),
        report.requests().mean(),
        report.requests().p95(),
        report.millis().mean(),
        report.millis().p95());
  }

  private static void printExtrapolation(
      Faults faults, SortedMap<Integer, Double> lookupMs, Output output) {
    Extrapolation.of(lookupMs)
        .ifPresent(
            lookup ->
                output.event(
                    JsonFields.event("extrapolation")
                        .put("trouble", faults.name())
                        .put("lookup", lookup.document()),
                    () -> "\n" + lookup.text(faults.name() + ": lookup time")));
  }

  /**
   * Compares the hop counts with those of greedy routing, and prints how the cost of a lookup
   * scales.
   */
  private static void printScaling(List<LookupReport> healthy, Output output) {
    if (healthy.isEmpty()) {
      return;
    }
    double ratio =
        healthy.stream().mapToDouble(report -> report.hops() / report.greedyHops()).max().orElse(0);
    var growth = growthOf(healthy);
    output.event(
        JsonFields.event("growth")
            .put("hopsOverGreedy", ratio)
            .put("questionsPerTenfold", growth == null ? null : growth.slope())
            .put("rSquared", growth == null ? null : growth.r2()),
        () ->
            String.format(
                Locale.ROOT,
                "%nLookups take %.2f times the hops of greedy routing over the same tables%s.%s",
                ratio,
                healthy.size() > 1 ? ", at most" : "",
                growth == null
                    ? ""
                    : String.format(
                        Locale.ROOT,
                        "%nRequests per lookup grow by %.1f with each tenfold increase in peers (R²"
                            + " = %.3f).",
                        growth.slope(),
                        growth.r2())));
  }

  /**
   * Fits the requests per lookup to the logarithm of the network size. Returns null for fewer than
   * three sizes, because a line always fits two points.
   */
  private static @Nullable LinearFit growthOf(List<LookupReport> reports) {
    return reports.stream().mapToInt(LookupReport::peers).distinct().count() < 3
        ? null
        : LinearFit.of(
            reports.stream().mapToDouble(report -> Math.log10(report.peers())).toArray(),
            reports.stream().mapToDouble(report -> report.requests().mean()).toArray());
  }
}
