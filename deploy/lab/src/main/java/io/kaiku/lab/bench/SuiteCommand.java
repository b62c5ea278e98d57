package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.bench.RowResult.Status;
import io.kaiku.lab.bench.Suite.Row;
import io.kaiku.lab.bench.Suite.Run;
import io.kaiku.lab.bench.compare.OptionChecks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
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
final class SuiteCommand implements Callable<Integer> {
  @Option(
      names = "--only",
      split = ",",
      paramLabel = "ROW",
      description =
          "Measure only these rows. A part of a name, such as bus, quic or durable-3, selects all"
              + " rows that have it.")
  private List<String> only = new ArrayList<>();

  @Option(
      names = "--against",
      split = ",",
      paramLabel = "RIVAL",
      description =
          "Compare only with these of go, rust, floor, nats, pekko, zenoh, grpc and kafka, and omit"
              + " the rows that have none of them.")
  private List<String> against = new ArrayList<>();

  @Option(
      names = "--output",
      paramLabel = "DIR",
      defaultValue = "target/bench",
      description =
          "The directory for the reports, on the disk on which to measure durable topics (default:"
              + " ${DEFAULT-VALUE}).")
  private Path directory = Path.of("");

  @Option(
      names = "--quick",
      description = "Use minimal sizes and times, to check that everything runs.")
  private boolean quick;

  @Option(names = "--list", description = "Only print the rows and the commands that measure them.")
  private boolean list;

  @Mixin private final Runner runner = new Runner();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException {
    runner.validate(spec);
    var suite = new Suite(quick, directory, runner);
    List<Run> runs = select(suite.runs());
    if (list) {
      printPlan(runs);
      return ExitCode.OK;
    }
    createDirectory();
    var conditions =
        SuiteConditions.current(directory, suite.warmUpSeconds(), quick, System.getenv());
    var suiteRunner =
        new SuiteRunner(
            SuiteRunner::parse,
            directory,
            line -> System.err.println("kaiku: " + Output.escapeLine(line)));
    SuiteReport report = suiteRunner.run(runs, conditions);
    outputOptions.output().event(report.json(), report::markdown);
    return report.count(Status.FAILED) == 0 ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Returns the runs, rows and rivals that the options select. */
  List<Run> select(List<Run> all) {
    List<String> rivals = Stream.of(Rival.values()).map(Rival::label).distinct().toList();
    for (String name : against) {
      OptionChecks.require(
          spec,
          rivals.contains(name),
          "--against accepts " + String.join(", ", rivals) + ", not " + name);
    }
    List<Run> runs =
        all.stream()
            .map(
                run ->
                    run.select(
                        row -> only.isEmpty() || only.stream().anyMatch(row::matches),
                        rival -> against.isEmpty() || against.contains(rival.label())))
            .filter(run -> !run.rows().isEmpty() && !run.rated().isEmpty())
            .toList();
    for (String selector : only) {
      OptionChecks.require(
          spec,
          rows(all).anyMatch(row -> row.matches(selector)),
          "--only " + selector + " matches none of the rows " + names(rows(all)));
      OptionChecks.require(
          spec,
          rows(runs).anyMatch(row -> row.matches(selector)),
          "--against has no rival of the rows that --only " + selector + " selects");
    }
    OptionChecks.require(spec, !runs.isEmpty(), "no row is selected");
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
    OptionChecks.require(
        spec, Files.isWritable(directory), "--output " + directory + " is not writable");
  }
}
