package io.kaiku.lab.bench.compare;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * A command of {@code kaiku bench}. A subclass declares its options, and passes its workloads and
 * systems to {@link #compare}, which fills the table. The command exits with 1 if the table has a
 * failure.
 */
public abstract class Benchmark implements Callable<Integer> {
  /** The values of conditions that the text output omits. */
  private static final List<Object> UNSET = List.of(false, 0, "", List.of());

  protected final BenchOptions options = new BenchOptions();
  protected final ResultTable table = new ResultTable();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  private CommandSpec command = CommandSpec.create();

  /** Creates the trial of a system. */
  protected interface Starter {
    BenchTrial start(String system) throws IOException;
  }

  private interface Step {
    void run(BenchTrial trial, String system) throws IOException;
  }

  @Spec
  final void addOptionsTo(CommandSpec spec) {
    command = spec;
    options.addTo(spec);
  }

  /** Checks the options against each other, and fills the table. */
  protected abstract void run() throws IOException, GeneralSecurityException;

  /** Adds what the figures depend on besides the options. */
  protected void addConditions(Map<String, Object> conditions) throws IOException {}

  /** Adds the results in the form that the manual describes for this benchmark. */
  protected abstract void addResults(JsonFields json);

  /**
   * Returns whether the other trials go on when one fails. Otherwise its error ends the command.
   */
  protected boolean survivesFailures() {
    return false;
  }

  /** Runs the benchmark with its parsed options, without printing the results. */
  public final ResultTable measure() throws IOException, GeneralSecurityException {
    options.validate();
    run();
    return table;
  }

  @Override
  public final Integer call() throws IOException, GeneralSecurityException {
    boolean isComplete = measure().failures().isEmpty();
    Map<String, Object> conditions = new LinkedHashMap<>(Map.of("bench", command.name()));
    options.report(conditions);
    addConditions(conditions);
    conditions.put("jdk", System.getProperty("java.runtime.version"));
    var json = JsonFields.document();
    conditions.forEach(json::put);
    addResults(json);
    conditions.values().removeAll(UNSET);
    var lines = new ArrayList<>(table.lines());
    lines.addFirst(
        conditions.entrySet().stream().map(String::valueOf).collect(Collectors.joining("; ")));
    outputOptions.output().event(json, () -> String.join(System.lineSeparator(), lines));
    return isComplete ? ExitCode.OK : ExitCode.FAILED;
  }

  /**
   * Runs a trial of each system that has not yet failed the workload. All are created, then all are
   * warmed up, and then they take turns in each round.
   *
   * @param workload the workload that gets the failures, and the figures that belong to no round
   */
  protected final void compare(
      BenchCase workload, List<String> systems, List<BenchTrial.Round> rounds, Starter starter)
      throws IOException {
    Map<String, BenchTrial> trials = new LinkedHashMap<>();
    Map<String, Figures> overall = new HashMap<>();
    try {
      for (String system : systems) {
        if (table.failure(workload, system).isEmpty()) {
          trials.put(system, starter.start(system));
          overall.put(system, new Figures());
        }
      }
      step(
          workload,
          trials,
          (trial, system) -> trial.warmUp(Objects.requireNonNull(overall.get(system))));
      for (BenchTrial.Round round : rounds) {
        step(
            workload,
            trials,
            (trial, system) -> {
              var figures = new Figures();
              trial.round(round, figures);
              record(round.workload(), system, figures);
            });
      }
      step(
          workload,
          trials,
          (trial, system) -> {
            Figures figures = Objects.requireNonNull(overall.get(system));
            trial.finish(figures);
            record(workload, system, figures);
          });
    } finally {
      for (BenchTrial trial : trials.values()) {
        trial.close();
      }
    }
  }

  /** Compares like {@link #compare}, but ends each trial before the next one starts. */
  protected final void compareInSequence(
      BenchCase workload, List<String> systems, List<BenchTrial.Round> rounds, Starter starter)
      throws IOException {
    for (String system : systems) {
      compare(workload, List.of(system), rounds, starter);
    }
  }

  /** Runs a step of each trial, and ends the trials that fail it. */
  private void step(BenchCase workload, Map<String, BenchTrial> trials, Step step)
      throws IOException {
    for (var trial : new LinkedHashMap<>(trials).entrySet()) {
      try {
        step.run(trial.getValue(), trial.getKey());
      } catch (CommandException e) {
        if (!survivesFailures()) {
          throw e;
        }
        fail(workload, trial.getKey(), Causes.describe(e));
        trials.remove(trial.getKey());
        trial.getValue().close();
      }
    }
  }

  /** Adds a sample to the table, and reports it as progress. */
  protected final void record(BenchCase workload, String system, Figures figures) {
    if (!figures.values.isEmpty()) {
      table.add(workload, system, figures);
      report(ResultTable.describe(workload, system, figures.describe()));
    }
  }

  /** Adds a failure to the table, and reports it as progress. */
  protected final void fail(BenchCase workload, String system, String reason) {
    table.addFailure(workload, system, reason);
    report(ResultTable.describe(workload, system, reason));
  }

  private static void report(String line) {
    System.err.println("kaiku: " + Output.escapeControls(line));
  }
}
