package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ChildJvm;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Benchmark;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.libp2p.Baseline;
import io.kaiku.lab.bench.libp2p.Contender;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.io.IOException;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Measures the start-up time of a node, or a service's time to its first event. */
@Command(
    name = "start",
    description =
        "Start-up time of `kaiku node --json` until it reports that it is listening, measured from"
            + " the start of the JVM and from the start of the launcher.")
final class StartupBenchmark extends Benchmark {
  private static final List<String> NODE =
      List.of("node", "--listen", CommandPeer.LOOPBACK, "--json");
  private static final BenchCase FROM_JVM = BenchCase.titled("from the start of the JVM");
  private static final BenchCase FROM_LAUNCHER = BenchCase.titled("from the start of the launcher");
  private static final Metric LISTENING = Metric.cost("millis", "ms");
  private static final Metric BUS = Metric.cost("busMillis", "ms until the bus has started");
  private static final Metric FIRST_EVENT =
      Metric.cost("firstEventMillis", "ms until the first event");

  /** Keeps the compilers of the other processes from taking the processors of the subscriber. */
  private static final String QUICK_COMPILER = "-XX:TieredStopAtLevel=1";

  private final Supplier<Integer> rounds =
      options.number("--rounds", 5, 1, OptionChecks.MAX_ROUNDS).help("Rounds");
  private final Supplier<Boolean> border =
      options.flag(
          "--border",
          "Instead, time a service with a ticket and an observer until its first event from another"
              + " data centre, through border nodes: on a plain JVM, and with the launcher's"
              + " options and AOT cache");
  private final Supplier<Integer> roundTripMs =
      options.number("--round-trip-ms", 0, 0, 500).help("Round trip between the border nodes");
  @Mixin private final Baseline baseline = new Baseline();

  /** Starts a program, adds its times, and stops it. */
  private interface Start {
    void time(List<String> program, Figures figures) throws IOException;
  }

  @Override
  protected void run() throws IOException {
    options.require(
        border.get() == (roundTripMs.get() > 0), "--border and --round-trip-ms need each other");
    options.require(!border.get() || !baseline.isSet(), "--border excludes --baseline");
    if (border.get()) {
      measureServices();
      return;
    }
    var current = new Contender(Contender.KAIKU, ChildJvm.command(List.of(), List.of()));
    alternate(FROM_JVM, baseline.withCurrent(current, options), StartupBenchmark::timeNode);
    String launcher = System.getProperty("kaiku.launcher");
    if (launcher != null) {
      alternate(
          FROM_LAUNCHER,
          List.of(new Contender(Contender.KAIKU, List.of(launcher))),
          StartupBenchmark::timeNode);
    }
  }

  /** Starts the programs in alternating rounds, after one unmeasured start of each. */
  private void alternate(BenchCase workload, List<Contender> programs, Start start)
      throws IOException {
    List<String> names = programs.stream().map(Contender::name).toList();
    for (Contender program : programs) {
      start.time(program.command(), new Figures());
    }
    compare(
        workload,
        names,
        BenchTrial.Round.repeat(workload, rounds.get()),
        name ->
            (round, figures) -> start.time(programs.get(names.indexOf(name)).command(), figures));
  }

  private static void timeNode(List<String> program, Figures figures) throws IOException {
    long startNanos = System.nanoTime();
    try (var node = WorkerProcess.start(program, NODE)) {
      figures.put(LISTENING, (System.nanoTime() - startNanos) / 1e6);
      node.terminate();
    }
  }

  /**
   * Times new subscribers in one of two {@link ClosedSites}, while a service in the other
   * publishes.
   */
  private void measureServices() throws IOException {
    try (var sites =
        new ClosedSites(
            DelayProxy.EmulatedLink.of(roundTripMs.get(), 0), BenchDirectory.create())) {
      sites.startBorders(role -> List.of(QUICK_COMPILER));
      List<String> plain =
          concat(WorkerProcess.plainJava(), sites.serviceOptions(WorkerClassPath.kaiku(false)));
      // The AOT cache of this JVM needs the same class path.
      List<String> launched =
          concat(ChildJvm.java(), sites.serviceOptions(System.getProperty("java.class.path")));
      WorkerProcess publisher =
          startService(concat(launched, List.of(QUICK_COMPILER)), sites, 0, "publisher");
      try {
        alternate(
            FROM_JVM,
            List.of(new Contender("plain", plain), new Contender("launcher", launched)),
            (jvm, figures) -> timeSubscriber(jvm, sites, figures));
      } finally {
        publisher.close();
      }
    }
  }

  private static void timeSubscriber(List<String> jvm, ClosedSites sites, Figures figures)
      throws IOException {
    long startMs = System.currentTimeMillis();
    try (var subscriber = startService(jvm, sites, 1, "subscriber")) {
      JsonNode report = subscriber.execute("report");
      sites.requireCrossed(report, 0);
      figures.put(BUS, (double) (report.path("startedMs").asLong() - startMs));
      figures.put(FIRST_EVENT, (double) (report.path("receivedMs").asLong() - startMs));
    }
  }

  private static WorkerProcess startService(
      List<String> jvm, ClosedSites sites, int site, String role) throws IOException {
    // A publisher would warn that it has no subscriber, and a subscriber that it is closing.
    return WorkerProcess.startWorker(
        concat(jvm, List.of("-Dkaiku.log=ERROR")),
        "first-event",
        List.of(sites.address(site), "dc" + site, role));
  }

  private static List<String> concat(List<String> first, List<String> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }

  @Override
  protected void addResults(JsonFields json) {
    if (border.get()) {
      for (String jvm : table.systems(FROM_JVM)) {
        json.put(
            jvm,
            JsonFields.document()
                .put(BUS.name(), millis(FROM_JVM, BUS, jvm))
                .put(FIRST_EVENT.name(), millis(FROM_JVM, FIRST_EVENT, jvm)));
      }
      return;
    }
    json.put("millis", millis(FROM_JVM, LISTENING, Contender.KAIKU));
    if (baseline.isSet()) {
      json.put("millisOfBaseline", millis(FROM_JVM, LISTENING, Contender.BASELINE));
    }
    json.put("millisWithLauncher", millis(FROM_LAUNCHER, LISTENING, Contender.KAIKU));
  }

  private @Nullable Long millis(BenchCase workload, Metric metric, String system) {
    OptionalDouble median = table.row(workload, metric).median(system);
    return median.isEmpty() ? null : Math.round(median.getAsDouble());
  }
}
