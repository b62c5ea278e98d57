package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.TimeConverter;
import java.io.IOException;
import java.util.function.Supplier;
import picocli.CommandLine.Option;

/**
 * Repeats a benchmark with new processes. The systems take turns, so that a slow phase of the
 * machine does not hit all runs of one of them.
 */
public final class Runner extends BenchOptions {
  public final Supplier<Integer> runs =
      number("--runs", 3, 1, OptionChecks.MAX_ROUNDS)
          .help("Alternating runs of each system, of which the median and the range are reported");

  @Option(
      names = "--long-warm-up",
      converter = TimeConverter.WholeSeconds.class,
      arity = "0..1",
      fallbackValue = "180",
      paramLabel = "SECONDS",
      description =
          "Add one run with this warm-up, up to 600, and report it apart (180 if no value is"
              + " given).")
  private int longWarmUpS;

  /** Measures each system once in each workload. */
  public interface Pass {
    void run(int warmUpS) throws IOException;
  }

  public int longWarmUpS() {
    return longWarmUpS;
  }

  @Override
  protected void checkCombinations() {
    require(
        longWarmUpS >= 0 && longWarmUpS <= 600,
        "--long-warm-up must be from 0 to 600, not " + longWarmUpS);
  }

  /** Runs the passes, which add their values to a table. */
  void run(ResultTable table, int warmUpS, Pass pass) throws IOException {
    for (int run = 0; run < runs.get(); run++) {
      pass.run(warmUpS);
    }
    if (longWarmUpS > 0) {
      table.beginLongWarmUp(longWarmUpS);
      pass.run(longWarmUpS);
    }
  }

  /** Returns the options that give another command the same runs. */
  public String options() {
    return "--runs " + runs.get() + (longWarmUpS == 0 ? "" : " --long-warm-up " + longWarmUpS);
  }
}
