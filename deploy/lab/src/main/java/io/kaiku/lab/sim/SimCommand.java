package io.kaiku.lab.sim;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.sim.DhtSimulation.Report;
import io.kaiku.lab.sim.DhtSimulation.Trouble;
import io.kaiku.lab.sim.gossip.ScenarioOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Runs the machines of a protocol in a network of many peers, in virtual time. */
@Command(
    name = "sim",
    description = {
      "Run a protocol among up to millions of simulated peers, in virtual time.",
      "The same seed gives the same report."
    },
    footer = {
      "",
      "Examples: kaiku sim steady --peers 10000 --messages 1000",
      "          kaiku sim covert-flash --svg flash.svg",
      "          kaiku sim dht",
      "          kaiku sim dht --scenario healthy --peers 1000,10000,100000,1000000"
    })
public final class SimCommand implements Callable<Integer> {
  /** Each million takes a GiB. */
  private static final int MOST_PEERS = 10_000_000;

  private static final Map<String, List<Trouble>> SCENARIOS = new LinkedHashMap<>();

  static {
    SCENARIOS.put("healthy", List.of(new Trouble("all is well", 0, 0, 0, 0, 0, 1)));
    SCENARIOS.put(
        "dead",
        List.of(
            new Trouble("30 % are gone", 30, 0, 0, 0, 0, 1),
            new Trouble("30 % say nothing", 0, 30, 0, 0, 0, 1)));
    SCENARIOS.put("sybils", List.of(new Trouble("60 sybils at each key", 0, 0, 0, 60, 0, 1)));
    SCENARIOS.put(
        "hostile",
        IntStream.rangeClosed(1, 5)
            .boxed()
            .flatMap(tens -> Stream.of(hostile(10 * tens, 1), hostile(10 * tens, 3)))
            .toList());
    SCENARIOS.put("churn", List.of(new Trouble("10 % an hour come and go", 0, 0, 10, 0, 0, 1)));
  }

  private static final String HEADER =
      "                                                     questions       milliseconds\n"
          + "     peers                              found  hops  mean  95 %      mean    95 %";

  @Mixin private final ScenarioOptions gossip = new ScenarioOptions();

  private static Trouble hostile(int percent, int paths) {
    var name = percent + " % hostile, " + paths + (paths == 1 ? " path" : " paths");
    return new Trouble(name, 0, 0, 0, 0, percent, paths);
  }

  @Override
  public Integer call() throws IOException {
    return gossip.run();
  }

  @Command(
      name = "dht",
      description = {
        "Look for peers, values and providers in a DHT, when all is well and when it is not.",
        "healthy: for random peers, whose number may be a list to see how the cost grows.",
        "dead: 30 % of all peers refuse connections, or say nothing.",
        "sybils: 60 peers around each key hide what is stored there.",
        "hostile: 10 to 50 % of all peers name only one another; lookups take 1 path or 3.",
        "churn: 10 % of up to 10,000 peers leave within an hour, while others come.",
        "So many take some minutes."
      })
  int dht(
      @Option(
              names = "--scenario",
              paramLabel = "NAME",
              split = ",",
              description = "healthy, dead, sybils, hostile, churn (default: all of them).")
          @Nullable List<String> scenarios,
      @Option(
              names = "--peers",
              paramLabel = "N",
              split = ",",
              defaultValue = "1000",
              description =
                  "How many servers there are; a million take a GiB (default: ${DEFAULT-VALUE}).")
          List<Integer> peers,
      @Option(
              names = "--seed",
              paramLabel = "S",
              defaultValue = "1",
              description = "All that is random follows from it (default: ${DEFAULT-VALUE}).")
          long seed,
      @Option(
              names = "--lookups",
              paramLabel = "N",
              defaultValue = "1000",
              description = "How often something is sought (default: ${DEFAULT-VALUE}).")
          int lookups,
      @Mixin OutputOptions console) {
    check(peers, 100, MOST_PEERS, "--peers");
    check(List.of(lookups), 1, 1_000_000, "--lookups");
    var chosen = scenarios == null ? List.copyOf(SCENARIOS.keySet()) : scenarios;
    for (var name : chosen) {
      if (!SCENARIOS.containsKey(name)) {
        throw new CommandException(
            ExitCode.USAGE,
            "--scenario is one of " + String.join(", ", SCENARIOS.keySet()) + ", not " + name);
      }
    }
    var output = console.output();
    if (!output.isJson()) {
      output.stream().println(HEADER);
    }
    var healthy = new ArrayList<Report>();
    for (var name : chosen) {
      for (int size : peers) {
        for (var trouble : SCENARIOS.getOrDefault(name, List.of())) {
          var report = DhtSimulation.run(size, seed, lookups, trouble);
          output.event(fields(name, trouble, seed, lookups, report), () -> row(trouble, report));
          if (report.greedyHops() > 0) {
            healthy.add(report);
          }
        }
      }
    }
    conclude(healthy, output);
    return ExitCode.OK;
  }

  private static void check(List<Integer> values, int least, int most, String option) {
    for (int value : values) {
      if (value < least || value > most) {
        throw new CommandException(
            ExitCode.USAGE, option + " is " + least + " to " + most + ", not " + value);
      }
    }
  }

  private static JsonFields fields(
      String scenario, Trouble trouble, long seed, int lookups, Report report) {
    return JsonFields.event("sim")
        .put("scenario", scenario)
        .put("trouble", trouble.name())
        .put("peers", report.peers())
        .put("seed", seed)
        .put("lookups", lookups)
        .put("foundPercent", report.foundPercent())
        .put("hops", report.hops())
        .put("greedyHops", report.greedyHops() > 0 ? report.greedyHops() : null)
        .put("questions", report.questions().mean())
        .put("questionsP95", report.questions().p95())
        .put("millis", report.millis().mean())
        .put("millisP95", report.millis().p95());
  }

  private static String row(Trouble trouble, Report report) {
    return String.format(
        Locale.ROOT,
        "%,10d  %-26s %6.1f %%  %4.1f  %4.0f  %4d  %8.0f  %6d",
        report.peers(),
        trouble.name(),
        report.foundPercent(),
        report.hops(),
        report.questions().mean(),
        report.questions().p95(),
        report.millis().mean(),
        report.millis().p95());
  }

  /** Compares the hops with the fewest that there can be, and shows how the cost grows. */
  private static void conclude(List<Report> healthy, Output output) {
    if (healthy.isEmpty()) {
      return;
    }
    double ratio =
        healthy.stream().mapToDouble(report -> report.hops() / report.greedyHops()).max().orElse(0);
    var growth = Growth.of(healthy);
    output.event(
        JsonFields.event("growth")
            .put("hopsOverGreedy", ratio)
            .put("questionsPerTenfold", growth == null ? null : growth.perTenfold())
            .put("rSquared", growth == null ? null : growth.rSquared()),
        () ->
            String.format(
                Locale.ROOT,
                "%nHops are %.2f times those of a greedy lookup that knows all tables%s.%s",
                ratio,
                healthy.size() > 1 ? ", at most" : "",
                growth == null
                    ? ""
                    : String.format(
                        Locale.ROOT,
                        "%nQuestions grow by %.1f with each tenfold of the peers (R² = %.3f).",
                        growth.perTenfold(),
                        growth.rSquared())));
  }

  /** The line through the questions of a lookup over the logarithm of the peers. */
  private record Growth(double perTenfold, double rSquared) {
    /** Null for less than three sizes, through which there is always a line. */
    static @Nullable Growth of(List<Report> reports) {
      if (reports.stream().mapToInt(Report::peers).distinct().count() < 3) {
        return null;
      }
      double meanX = reports.stream().mapToDouble(Growth::x).average().orElse(0);
      double meanY = reports.stream().mapToDouble(Growth::y).average().orElse(0);
      double xx = 0;
      double xy = 0;
      double yy = 0;
      for (var report : reports) {
        double x = x(report) - meanX;
        double y = y(report) - meanY;
        xx += x * x;
        xy += x * y;
        yy += y * y;
      }
      return new Growth(xy / xx, xy * xy / (xx * yy));
    }

    private static double x(Report report) {
      return Math.log10(report.peers());
    }

    private static double y(Report report) {
      return report.questions().mean();
    }
  }
}
