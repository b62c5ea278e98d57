package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.Measurements.Row;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Compares request/reply with NATS and grpc-java, and entities with Pekko Cluster Sharding. */
@Command(
    name = "rpc",
    description =
        "Rate and latency of calls from a client process to a server process that echoes them.")
final class RpcBenchmark implements Callable<Integer>, Measurable {
  static final Metric RATE = new Metric("callsPerSecond", "calls/s", true);

  private static final String KAIKU = "kaiku";

  private static final String UNKEYED = "unkeyed";
  private static final int MAX_IN_FLIGHT = 16_384;

  private static final List<Metric> METRICS = List.of(RATE, BusWorkload.P50, BusWorkload.P99);

  @Option(
      names = "--against",
      split = ",",
      paramLabel = "nats,grpc,pekko",
      description = "Also measure these systems, with TLS. NATS is built with Go on first use.")
  private List<String> against = new ArrayList<>();

  @Option(
      names = "--bytes",
      paramLabel = "N",
      defaultValue = "128",
      description = "Size of requests and responses, 8 to 131072 (default: ${DEFAULT-VALUE}).")
  private int bytes;

  @Option(
      names = "--in-flight",
      split = ",",
      paramLabel = "N",
      description =
          "Numbers of concurrent calls, 1 to 16384 (default: 64,1, or 12000,1 with --border).")
  private List<Integer> inFlight = new ArrayList<>();

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      defaultValue = "30",
      description = "Duration of each measurement, 1 to 600 (default: ${DEFAULT-VALUE}).")
  private int seconds;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      defaultValue = "30",
      description = "Warm-up of each system, 0 to 600 (default: ${DEFAULT-VALUE}).")
  private int warmUpS;

  @Option(
      names = "--round-trip-ms",
      paramLabel = "N",
      defaultValue = "0",
      description =
          "Round trip that a proxy adds to the client's connection, 0 to 500"
              + " (default: ${DEFAULT-VALUE}).")
  private int roundTripMs;

  @Option(
      names = "--border",
      description =
          "Connect the client and the server only through a border node or a NATS gateway in each"
              + " of two data centres, with --round-trip-ms between these. Kaiku then has tickets"
              + " and an observer.")
  private boolean border;

  @Option(
      names = "--entities",
      paramLabel = "N",
      description =
          "Call this many entities on three replicas in turn, up to 100000, and then the same"
              + " replicas without keys. The only rival is pekko, with Cluster Sharding.")
  private int entities;

  @Mixin private final ObserverOption observer = new ObserverOption();
  @Mixin private final Runner runner = new Runner();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  private final Measurements<Integer> table = new Measurements<>(calls -> calls + " in flight");

  @Override
  public Integer call() throws IOException, GeneralSecurityException {
    var unused = measure();
    print();
    return ExitCode.OK;
  }

  @Override
  public Figures measure() throws IOException, GeneralSecurityException {
    runner.validate(spec);
    OptionChecks.check(spec, "--bytes", bytes, Long.BYTES, 128 << 10);
    OptionChecks.check(spec, "--seconds", seconds, 1, 600);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, 600);
    inFlight =
        inFlight.isEmpty()
            ? List.of(border ? 12_000 : 64, 1)
            : inFlight.stream().distinct().toList();
    inFlight.forEach(calls -> OptionChecks.check(spec, "--in-flight", calls, 1, MAX_IN_FLIGHT));
    OptionChecks.check(spec, "--round-trip-ms", roundTripMs, 0, 500);
    OptionChecks.require(spec, !border || roundTripMs > 0, "--border needs --round-trip-ms");
    OptionChecks.require(
        spec, !border || !against.contains("grpc"), "with --border, the only rival is nats");
    OptionChecks.check(spec, "--entities", entities, 0, 100_000);
    OptionChecks.require(
        spec, entities == 0 || roundTripMs == 0, "--entities excludes --round-trip-ms");
    observer.validate(spec, !against.isEmpty() || border || entities > 0, seconds);
    Map<String, String> classPaths = new LinkedHashMap<>();
    String classPath = WorkerClassPath.kaiku(false);
    // The keeper of the entities has a data directory.
    classPaths.put(
        KAIKU, entities > 0 ? WorkerClassPath.withLibrary(classPath, "h2-mvstore") : classPath);
    if (entities > 0) {
      classPaths.put(UNKEYED, classPaths.get(KAIKU));
    }
    List<String> rivals = entities > 0 ? List.of("pekko") : List.of("nats", "grpc");
    for (String rival : against) {
      OptionChecks.require(
          spec,
          rivals.contains(rival),
          "--against accepts nats, grpc, or pekko with --entities, not " + rival);
      classPaths.put(
          rival,
          switch (rival) {
            case "nats" ->
                WorkerClassPath.withRival(WorkerClassPath.kaiku(false), BusSystem.NATS.label());
            case "grpc" -> WorkerClassPath.withRival(WorkerClassPath.kaiku(false), "grpc");
            default -> WorkerClassPath.withRival(WorkerClassPath.kaiku(false), "sharding");
          });
    }
    if (against.contains("nats")) {
      NatsServer.build();
    }
    var credentials = new TlsCredentials(BenchDirectory.create());
    if (!against.isEmpty()) {
      credentials.generate();
    }
    runner.run(table, warmUpS, warmUp -> measureEach(classPaths, warmUp, credentials));
    return table;
  }

  /** Measures one system after another, or all in {@link Turns} between closed sites. */
  private void measureEach(Map<String, String> classPaths, int warmUp, TlsCredentials credentials)
      throws IOException {
    List<RpcRun> runs = new ArrayList<>();
    try {
      for (var system : classPaths.entrySet()) {
        System.err.println("kaiku: measuring " + system.getKey());
        var run = new RpcRun(system.getKey(), bytes, entities, credentials);
        runs.add(run);
        if (border) {
          run.startClosed(system.getValue(), roundTripMs);
          run.warmUp(inFlight.getFirst(), Turns.warmUpOf(run.system, warmUp));
        } else {
          run.startDirect(observer.jvmOptions(system.getValue()), roundTripMs);
          run.warmUp(inFlight.getFirst(), warmUp);
          inFlight.forEach(calls -> record(run, calls, seconds));
          runs.removeLast().close();
        }
      }
      for (int calls : inFlight) {
        Turns.slices(seconds).forEach(slice -> runs.forEach(run -> record(run, calls, slice)));
      }
      runs.forEach(RpcRun::requireCrossed);
    } finally {
      runs.forEach(RpcRun::close);
    }
  }

  private void record(RpcRun run, int calls, int forSeconds) {
    List<Metric> metrics = observer.isSet() ? List.of(RATE, ObserverOption.PERCENT) : METRICS;
    table.add(calls, run.system, run.measure(calls, forSeconds, metrics));
  }

  private String compare(Row<Integer> row) {
    return against.isEmpty()
        ? ""
        : Measurements.describe(row.ratio(KAIKU, against::contains), OptionalDouble.empty());
  }

  private JsonFields json(Row<Integer> row) {
    var json =
        JsonFields.document().put("inFlight", row.workload()).put("figure", row.metric().name());
    row.medians().forEach((system, value) -> json.put(system, value.longValue()));
    row.ratio(KAIKU, against::contains).ifPresent(ratio -> json.put("ratio", ratio));

    return json;
  }

  private void print() {
    var lines =
        new ArrayList<>(table.lines("to the best rival (above 1 favours Kaiku)", this::compare));
    lines.addFirst(runner.describe(seconds, warmUpS));
    var json =
        JsonFields.document()
            .put("bench", "rpc")
            .put("bytes", bytes)
            .put("roundTripMs", roundTripMs)
            .put("border", border)
            .put("entities", entities)
            .put("seconds", seconds)
            .put("warmUpSeconds", warmUpS)
            .put("figures", table.rows().stream().map(this::json).toList());
    outputOptions
        .output()
        .event(runner.addTo(json, table), () -> String.join(System.lineSeparator(), lines));
  }
}
