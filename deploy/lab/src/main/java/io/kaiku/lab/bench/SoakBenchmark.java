package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.lab.bench.process.FileTrees;
import io.kaiku.lab.bench.soak.SoakChecker;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Runs mixed traffic with churn and restarts, and reports violations and leaks. */
@Command(
    name = "soak",
    description =
        "Ten or more processes exchange plain, numbered and durable events and calls, while peers"
            + " come and go and processes are restarted and killed. It fails if a guarantee is"
            + " violated, or if heap, direct memory, threads or file descriptors keep growing.")
final class SoakBenchmark implements Callable<Integer> {
  /** A line that the log has at the level ERROR, or that the JVM prints for a dying thread. */
  private static final Pattern ERROR = Pattern.compile("^([\\d:.]+ ERROR |Exception in thread )");

  @Mixin private final SoakOptions options = new SoakOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException {
    options.validate(spec);
    Output output = outputOptions.output();
    Path directory = Files.createTempDirectory(options.directory.toAbsolutePath(), "kaiku-soak");
    output.notice(
        JsonFields.event("started").put("directory", directory.toString()),
        () -> "running for " + options.seconds + " s in " + directory);
    boolean passed;
    try (var checker = new SoakChecker(directory);
        var cluster = new SoakCluster(options, directory)) {
      var run = new SoakRun(options, cluster, checker, output);
      try {
        run.run();
      } catch (IllegalStateException e) {
        run.violations.add("the run has ended early: " + e.getMessage());
      }
      run.violations.addAll(loggedErrors(directory));
      passed = run.violations.isEmpty() && run.samples.leaks().isEmpty();
      print(output, run, checker.counts(), passed, directory);
    }
    if (passed && !options.keepsFiles) {
      FileTrees.delete(directory);
    }
    return passed ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Returns the first error in each log, such as the crash of an actor or a leaked buffer. */
  static List<String> loggedErrors(Path directory) throws IOException {
    List<String> errors = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path log : files.filter(file -> file.toString().endsWith(".log")).sorted().toList()) {
        // This charset decodes a line that a SIGKILL has cut short.
        try (Stream<String> lines = Files.lines(log, StandardCharsets.ISO_8859_1)) {
          lines
              .filter(ERROR.asPredicate())
              .findFirst()
              .ifPresent(line -> errors.add(log.getFileName() + ": " + line));
        }
      }
    }
    return errors;
  }

  private void print(
      Output output, SoakRun run, Map<String, Long> counts, boolean passed, Path directory) {
    var json =
        JsonFields.event("result")
            .put("passed", passed)
            .put("seed", options.seed)
            .put("rounds", run.rounds())
            .put("kills", run.kills());
    counts.forEach(json::put);
    json.put("violations", run.violations)
        .put("resourcesJudged", run.samples.areJudged())
        .put("leaks", run.samples.leaks())
        .put("resources", run.samples.json());

    List<String> lines = new ArrayList<>();
    if (run.rounds() > 0) {
      lines.add(
          String.format(
              Locale.ROOT,
              "%d rounds, %d of them with a kill and %d on a stalled machine; %d visitors%n"
                  + "sent: %d numbered, %d plain and %d durable events, %d calls%n"
                  + "failed %d, repeated %d, reported as missed %d, plain events lost %d",
              run.rounds(),
              run.kills(),
              counts.get("stalledRounds"),
              counts.get("visits"),
              counts.get("orderedEvents"),
              counts.get("plainEvents"),
              counts.get("durableEvents"),
              counts.get("calls"),
              counts.get("failed"),
              counts.get("repeated"),
              counts.get("missed"),
              counts.get("plainLost")));
      if (options.hasSites) {
        lines.add(
            String.format(
                Locale.ROOT,
                "%d calls of entities, %d writes of their table, and %d timers",
                counts.get("entityCalls"),
                counts.get("tableWrites"),
                counts.get("timers")));
      }
      lines.addAll(run.samples.lines());
    }
    run.violations.forEach(violation -> lines.add("violation: " + violation));
    run.samples.leaks().forEach(leak -> lines.add("leak: " + leak));
    lines.add(passed ? "passed" : "failed; the history and the logs are in " + directory);
    output.event(json, () -> String.join(System.lineSeparator(), lines));
  }
}
