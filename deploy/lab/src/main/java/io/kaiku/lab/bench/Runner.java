package io.kaiku.lab.bench;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.compare.OptionChecks;
import java.io.IOException;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/**
 * Repeats a benchmark with new processes. The systems take turns, so that a slow phase of the
 * machine does not hit all runs of one of them.
 */
final class Runner {
  @Option(
      names = "--runs",
      paramLabel = "N",
      description =
          "Alternating runs of each system, of which the median and the range are reported, 1 to"
              + " 100 (default: 3).")
  int runs = 3;

  @Option(
      names = "--long-warm-up",
      converter = TimeConverter.WholeSeconds.class,
      arity = "0..1",
      fallbackValue = "180",
      paramLabel = "SECONDS",
      description =
          "Add one run with this warm-up, up to 600, and report it apart (180 if no value is"
              + " given).")
  int longWarmUpS;

  /** Measures each system once in each workload. */
  interface Pass {
    void run(int warmUpS) throws IOException;
  }

  void validate(CommandSpec spec) {
    OptionChecks.check(spec, "--runs", runs, 1, OptionChecks.MAX_ROUNDS);
    OptionChecks.check(spec, "--long-warm-up", longWarmUpS, 0, 600);
  }

  /** Runs the passes, which add their values to a table. */
  void run(Measurements<?> table, int warmUpS, Pass pass) throws IOException {
    for (int run = 0; run < runs; run++) {
      pass.run(warmUpS);
    }
    if (longWarmUpS > 0) {
      table.beginLongWarmUp(longWarmUpS);
      pass.run(longWarmUpS);
    }
  }

  /** Returns the options that give another command the same runs. */
  String options() {
    return "--runs " + runs + (longWarmUpS == 0 ? "" : " --long-warm-up " + longWarmUpS);
  }

  String describe(int seconds, int warmUpS) {
    return (runs == 1 ? "one run" : "median of " + runs + " runs")
        + " of "
        + seconds
        + " s after a warm-up of "
        + warmUpS
        + " s";
  }

  JsonFields addTo(JsonFields json, Measurements<?> table) {
    return json.put("runs", runs)
        .put("longWarmUpSeconds", longWarmUpS)
        .put("measurements", table.json());
  }
}
