package io.kaiku.lab.bench;

import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Measures the start-up time of a node. */
@Command(
    name = "start",
    description =
        "Start-up time of `kaiku node --json` until it reports that it is listening, measured from"
            + " the start of the JVM and from the start of the launcher.")
final class StartupBenchmark implements Callable<Integer> {
  private static final List<String> NODE =
      List.of("node", "--listen", CommandPeer.LOOPBACK, "--json");

  @Option(
      names = "--rounds",
      paramLabel = "N",
      defaultValue = "5",
      description = "Rounds, 1 to 100 (default: ${DEFAULT-VALUE}).")
  private int rounds;

  @Mixin private final Baseline baseline = new Baseline();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException {
    OptionChecks.check(spec, "--rounds", rounds, 1, OptionChecks.MAX_ROUNDS);
    var current = new Contender(Contender.KAIKU, ChildJvm.command(List.of(), List.of()));
    var builds =
        measure(baseline.withCurrent(current, spec).stream().map(Contender::command).toList());
    var json =
        JsonFields.document()
            .put("bench", "start")
            .put("millis", Math.round(builds.getFirst().median()));
    var lines = new ArrayList<>(List.of(line("from the start of the JVM", builds.getFirst())));
    if (builds.size() > 1) {
      json.put("millisOfBaseline", Math.round(builds.getLast().median()));
      lines.add(line("the same for the baseline", builds.getLast()));
    }
    var launcher = System.getProperty("kaiku.launcher");
    var launched = launcher == null ? null : measure(List.of(List.of(launcher))).getFirst();
    if (launched != null) {
      lines.add(line("from the start of the launcher", launched));
    }
    json.put("millisWithLauncher", launched == null ? null : Math.round(launched.median()))
        .put("rounds", rounds)
        .put("jdk", System.getProperty("java.runtime.version"));
    outputOptions.output().event(json, () -> String.join(System.lineSeparator(), lines));
    return ExitCode.OK;
  }

  /**
   * Starts a node with each program in alternating rounds, after one unmeasured start, and returns
   * each program's times in milliseconds.
   */
  private List<SampleSeries> measure(List<List<String>> programs) throws IOException {
    List<List<Double>> millis = new ArrayList<>();
    for (var program : programs) {
      millis(program);
      millis.add(new ArrayList<>());
    }
    for (int round = 0; round < rounds; round++) {
      for (int i = 0; i < programs.size(); i++) {
        millis.get(i).add(millis(programs.get(i)));
      }
    }
    return millis.stream().map(SampleSeries::new).toList();
  }

  private static double millis(List<String> program) throws IOException {
    long start = System.nanoTime();
    try (var node = WorkerProcess.start(program, NODE)) {
      double millis = (System.nanoTime() - start) / 1e6;
      node.terminate();
      return millis;
    }
  }

  private static String line(String label, SampleSeries samples) {
    return String.format(
        Locale.ROOT,
        "%-30s  %,.0f ms   %s",
        label,
        samples.median(),
        samples.values().stream().map(Math::round).toList());
  }
}
