package io.kaiku.lab.bench.suite;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.compare.Runner;
import io.kaiku.lab.bench.suite.RowResult.Status;
import io.kaiku.lab.bench.suite.Suite.Row;
import io.kaiku.lab.bench.suite.Suite.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The {@code kaiku bench all} command, which runs the {@link Suite} and writes its reports. */
@Command(
    name = "all",
    description =
        "Compare Kaiku with its rivals and its targets, in about two hours. Writes results.md,"
            + " results.json and ratios.svg. Exits with 1 if a row could not be measured, but not"
            + " for a missed target.")
public final class SuiteCommand implements Callable<Integer> {
  private final BenchOptions options = new BenchOptions();
  private final Supplier<List<String>> only =
      options.words(
          "--only",
          "ROW",
          "",
          "Measure only these rows. A part of a name, such as bus, quic or durable-3, selects all"
              + " rows that have it.");
  private final Supplier<List<String>> against =
      options
          .choices("--against", "", Stream.of(Rival.values()).map(Rival::label).distinct().toList())
          .help("Compare only with these rivals, and omit the rows that have none of them");
  private final Supplier<Boolean> quick =
      options.flag("--quick", "Use minimal sizes and times, to check that everything runs");
  private final Supplier<Boolean> list =
      options.flag("--list", "Only print the rows and the commands that measure them");

  @Option(
      names = "--output",
      paramLabel = "DIR",
      defaultValue = "target/bench",
      description =
          "The directory for the reports, on the disk on which to measure durable topics (default:"
              + " ${DEFAULT-VALUE}).")
  private Path directory = Path.of("");

  @Mixin private final Runner runner = options.include(new Runner());
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  private CommandSpec spec = CommandSpec.create();

  @Spec
  void addOptionsTo(CommandSpec command) {
    spec = command;
    options.addTo(command);
  }

  @Override
  public Integer call() throws IOException {
    options.validate();
    var suite = new Suite(quick.get(), directory, runner);
    List<Run> runs = select(suite.runs());
    if (list.get()) {
      printPlan(runs);
      return ExitCode.OK;
    }
    createDirectory();
    var conditions =
        SuiteConditions.current(directory, suite.warmUpSeconds(), quick.get(), System.getenv());
    var suiteRunner =
        new SuiteRunner(
            run -> SuiteRunner.parse(spec.parent().userObject().getClass(), run).measure(),
            directory,
            line -> System.err.println("kaiku: " + Output.escapeLine(line)));
    SuiteReport report = suiteRunner.run(runs, conditions);
    outputOptions.output().event(report.json(), report::markdown);
    return report.count(Status.FAILED) == 0 ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Returns the runs, rows and rivals that the options select. */
  List<Run> select(List<Run> all) {

    List<Run> runs =
        all.stream()
            .map(
                run ->
                    run.select(
                        row -> only.get().isEmpty() || only.get().stream().anyMatch(row::matches),
                        rival -> against.get().isEmpty() || against.get().contains(rival.label())))
            .filter(run -> !run.rows().isEmpty() && !run.rated().isEmpty())
            .toList();
    for (String selector : only.get()) {
      options.require(
          rows(all).anyMatch(row -> row.matches(selector)),
          "--only " + selector + " matches none of the rows " + names(rows(all)));
      options.require(
          rows(runs).anyMatch(row -> row.matches(selector)),
          "--against has no rival of the rows that --only " + selector + " selects");
    }
    options.require(!runs.isEmpty(), "no row is selected");
    return runs;
  }

  private static Stream<Row> rows(List<Run> runs) {
    return runs.stream().flatMap(run -> run.rows().stream());
  }

  private static String names(Stream<Row> rows) {
    return rows.map(Row::name).collect(Collectors.joining(", "));
  }

  private void printPlan(List<Run> runs) {
    var lines = new ArrayList<String>();
    var json = new ArrayList<JsonFields>();
    for (Run run : runs) {
      lines.add(names(run.rows().stream()) + "\n    " + run.command());
      json.add(
          JsonFields.document()
              .put("rows", run.rows().stream().map(Row::name).toList())
              .put("command", run.command())
              .put("expectedSeconds", run.seconds()));
    }
    lines.add("in " + SuiteRunner.duration(runs));
    outputOptions
        .output()
        .event(
            JsonFields.document().put("bench", "all").put("runs", json),
            () -> String.join("\n", lines));
  }

  private void createDirectory() {
    try {
      Files.createDirectories(directory);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.USAGE, "--output " + directory + " is no directory, and cannot be created", e);
    }
    options.require(Files.isWritable(directory), "--output " + directory + " is not writable");
  }
}
