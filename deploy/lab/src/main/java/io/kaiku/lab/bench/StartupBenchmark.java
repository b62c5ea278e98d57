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
import org.jspecify.annotations.Nullable;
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

  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException {
    OptionChecks.check(spec, "--rounds", rounds, 1, OptionChecks.MAX_ROUNDS);
    var jvm = measure(ChildJvm.command(List.of(), List.of()));
    var launcher = System.getProperty("kaiku.launcher");
    var launched = launcher == null ? null : measure(List.of(launcher));
    outputOptions
        .output()
        .event(
            JsonFields.document()
                .put("bench", "start")
                .put("millis", Math.round(jvm.median()))
                .put("millisWithLauncher", launched == null ? null : Math.round(launched.median()))
                .put("rounds", rounds)
                .put("jdk", System.getProperty("java.runtime.version")),
            () -> text(jvm, launched));
    return ExitCode.OK;
  }

  /**
   * Starts a node with this program in each round, and returns the times in milliseconds until it
   * was ready.
   */
  private Samples measure(List<String> program) throws IOException {
    millis(program);
    List<Double> millis = new ArrayList<>();
    for (int i = 0; i < rounds; i++) {
      millis.add(millis(program));
    }
    return new Samples(millis);
  }

  private static double millis(List<String> program) throws IOException {
    long start = System.nanoTime();
    try (var node = WorkerProcess.start(program, NODE)) {
      double millis = (System.nanoTime() - start) / 1e6;
      node.terminate();
      return millis;
    }
  }

  private static String text(Samples jvm, @Nullable Samples launched) {
    var text = line("from the start of the JVM", jvm);
    return launched == null
        ? text
        : text + System.lineSeparator() + line("from the start of the launcher", launched);
  }

  private static String line(String what, Samples samples) {
    return String.format(
        Locale.ROOT,
        "%-30s  %,.0f ms   %s",
        what,
        samples.median(),
        samples.values().stream().map(Math::round).toList());
  }
}
