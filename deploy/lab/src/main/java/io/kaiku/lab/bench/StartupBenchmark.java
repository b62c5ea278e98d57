package io.kaiku.lab.bench;

import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.lab.bench.FirstEventRun.Times;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.WorkerProcess;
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

/** Measures the start-up time of a node, or a service's time to its first event. */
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

  @Option(
      names = "--border",
      description =
          "Instead, time a service with a ticket and an observer until its first event from another"
              + " data centre, through border nodes: on a plain JVM, and with the launcher's"
              + " options and AOT cache.")
  private boolean border;

  @Option(
      names = "--round-trip-ms",
      paramLabel = "N",
      defaultValue = "0",
      description = "Round trip between the border nodes, 1 to 500.")
  private int roundTripMs;

  @Mixin private final Baseline baseline = new Baseline();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException {
    OptionChecks.check(spec, "--rounds", rounds, 1, OptionChecks.MAX_ROUNDS);
    OptionChecks.check(spec, "--round-trip-ms", roundTripMs, 0, 500);
    OptionChecks.require(
        spec, border == (roundTripMs > 0), "--border and --round-trip-ms need each other");
    OptionChecks.require(spec, !border || !baseline.isSet(), "--border excludes --baseline");
    if (border) {
      measureService();
    } else {
      measureNode();
    }
    return ExitCode.OK;
  }

  /** Alternates the two JVMs, after one unmeasured start of each that warms the other processes. */
  private void measureService() throws IOException {
    List<Times> plain = new ArrayList<>();
    List<Times> launched = new ArrayList<>();
    try (var run = new FirstEventRun(roundTripMs)) {
      run.start();
      for (int round = 0; round <= rounds; round++) {
        plain.add(run.measure(run.plainJvm()));
        launched.add(run.measure(run.launcherJvm()));
      }
    }
    var json = JsonFields.document().put("bench", "start").put("roundTripMs", roundTripMs);
    var lines = new ArrayList<String>();
    report("plain", plain.subList(1, plain.size()), json, lines);
    report("launcher", launched.subList(1, launched.size()), json, lines);
    print(json, lines);
  }

  private static void report(String jvm, List<Times> times, JsonFields json, List<String> lines) {
    var bus = new SampleSeries(times.stream().map(Times::busMillis).toList());
    var event = new SampleSeries(times.stream().map(Times::eventMillis).toList());
    json.put(
        jvm,
        JsonFields.document()
            .put("busMillis", Math.round(bus.median()))
            .put("firstEventMillis", Math.round(event.median())));
    lines.add(line(jvm + " JVM, bus started", bus));
    lines.add(line(jvm + " JVM, first event", event));
  }

  private void measureNode() throws IOException {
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
    json.put("millisWithLauncher", launched == null ? null : Math.round(launched.median()));
    print(json, lines);
  }

  private void print(JsonFields json, List<String> lines) {
    json.put("rounds", rounds).put("jdk", System.getProperty("java.runtime.version"));
    outputOptions.output().event(json, () -> String.join(System.lineSeparator(), lines));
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
