package io.kaiku.lab.bench.suite;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.error.Causes;
import io.kaiku.lab.bench.compare.Benchmark;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.suite.RowResult.Status;
import io.kaiku.lab.bench.suite.Suite.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import picocli.CommandLine;

/** Measures runs of the {@link Suite} one after another, and keeps the report files up to date. */
final class SuiteRunner {
  private final Benchmarks benchmarks;
  private final Path directory;
  private final Consumer<String> progress;

  /** Measures a run. */
  interface Benchmarks {
    ResultTable measure(Run run) throws IOException, GeneralSecurityException;
  }

  SuiteRunner(Benchmarks benchmarks, Path directory, Consumer<String> progress) {
    this.benchmarks = benchmarks;
    this.directory = directory;
    this.progress = progress;
  }

  /**
   * Returns the benchmark of a run. Unlike a command line, it ignores {@code KAIKU_*} options.
   *
   * @param parent the class of the command whose subcommands are the benchmarks
   */
  static Benchmark parse(Class<?> parent, Run run) {
    return new CommandLine(parent)
        .parseArgs(run.arguments().toArray(String[]::new))
        .asCommandLineList()
        .getLast()
        .getCommand();
  }

  static String duration(List<Run> runs) {
    int seconds = runs.stream().mapToInt(Run::seconds).sum();
    return "about " + Output.count(Math.ceilDiv(seconds, 60), "minute");
  }

  /** Measures all runs. One that fails only fails its own rows. */
  SuiteReport run(List<Run> runs, SuiteConditions conditions) throws IOException {
    if (!conditions.variables().isEmpty()) {
      progress.accept(
          "these variables can change the figures: " + String.join(", ", conditions.variables()));
    }
    var results = new ArrayList<RowResult>();
    // An interrupted run must not leave the reports of an earlier one.
    SuiteReport report = write(conditions, results);
    for (int i = 0; i < runs.size(); i++) {
      Run run = runs.get(i);
      String left = duration(runs.subList(i, runs.size()));
      progress.accept("[" + (i + 1) + "/" + runs.size() + ", " + left + " left] " + run.command());
      for (RowResult result : measure(run)) {
        progress.accept(describe(result));
        results.add(result);
      }
      report = write(conditions, results);
    }
    progress.accept("wrote results.md, results.json and ratios.svg to " + directory);
    return report;
  }

  private List<RowResult> measure(Run run) {
    try {
      ResultTable table = benchmarks.measure(run);
      return run.rows().stream().map(row -> RowResult.of(run, row, table)).toList();
    } catch (IOException | GeneralSecurityException | RuntimeException e) {
      String error = e instanceof CommandException ? Causes.describe(e) : e.toString();
      return run.rows().stream()
          .map(row -> new RowResult(run, row, Map.of(), Map.of(), error))
          .toList();
    }
  }

  private static String describe(RowResult result) {
    return result.status() == Status.FAILED
        ? result.row().name() + " failed: " + result.error()
        : String.format(
            Locale.ROOT,
            "%s: ratio %s, target %s, %s",
            result.row().name(),
            SuiteReport.ratio(result.ratio()),
            result.describeTarget(),
            result.status().label());
  }

  private SuiteReport write(SuiteConditions conditions, List<RowResult> results)
      throws IOException {
    var report = new SuiteReport(conditions, List.copyOf(results));
    String plot = "![The ratios of the tables on a logarithmic scale](ratios.svg)";
    Files.writeString(directory.resolve("results.md"), report.markdown() + "\n\n" + plot + "\n");
    Files.writeString(directory.resolve("results.json"), report.json().json() + "\n");
    Files.writeString(directory.resolve("ratios.svg"), RatioPlot.of(report));
    return report;
  }
}
