package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.Measurements.Row;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.NatsServer;
import io.kaiku.lab.bench.bus.TlsCredentials;
import io.kaiku.lab.bench.rpc.RpcWorker;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.DoubleSupplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Compares request/reply with NATS and with grpc-java. */
@Command(
    name = "rpc",
    description =
        "Rate and latency of calls from a client process to a server process that echoes them.")
final class RpcBenchmark implements Callable<Integer>, Measurable {
  static final Metric RATE = new Metric("callsPerSecond", "calls/s", true);

  private static final String KAIKU = "kaiku";

  private static final Metric CPU = new Metric("cpuMicrosPerCall", "CPU µs/call", false);
  private static final int MAX_IN_FLIGHT = 16_384;

  private static final List<Metric> METRICS = List.of(RATE, BusWorkload.P50, BusWorkload.P99);

  @Option(
      names = "--against",
      split = ",",
      paramLabel = "nats,grpc",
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
    observer.validate(spec, !against.isEmpty() || border, seconds);
    Map<String, String> classPaths = new LinkedHashMap<>();
    classPaths.put(KAIKU, BusClassPath.of(BusSystem.KAIKU, false));
    for (String rival : against) {
      OptionChecks.require(
          spec,
          rival.equals("nats") || rival.equals("grpc"),
          "--against accepts nats, grpc, not " + rival);
      classPaths.put(
          rival,
          rival.equals("nats") ? BusClassPath.of(BusSystem.NATS, false) : BusClassPath.withGrpc());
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

  private void measureEach(Map<String, String> classPaths, int warmUp, TlsCredentials credentials)
      throws IOException {
    for (var system : classPaths.entrySet()) {
      System.err.println("kaiku: measuring " + system.getKey());
      if (border) {
        measureClosed(system.getKey(), system.getValue(), warmUp, credentials);
      } else {
        measureDirect(system.getKey(), system.getValue(), warmUp, credentials);
      }
    }
  }

  private void measureDirect(
      String system, String classPath, int warmUp, TlsCredentials credentials) throws IOException {
    Path directory = credentials.directory();
    List<String> options = observer.jvmOptions(classPath);
    try (NatsServer broker = system.equals("nats") ? new NatsServer(credentials) : null;
        var server =
            start(system, options, "server", broker == null ? "" : broker.url(), directory, "");
        var client =
            start(
                system,
                options,
                "client",
                delayed(server.ready().path("address").asText()),
                directory,
                "")) {
      var unused = load(system, client, warmUp, Map.of());
    }
  }

  /** Measures a client and a server in two {@link ClosedSites}. */
  private void measureClosed(
      String system, String classPath, int warmUp, TlsCredentials credentials) throws IOException {
    Path directory = credentials.directory();
    var link =
        new DelayProxy.EmulatedLink(
            TimeUnit.MILLISECONDS.toNanos(roundTripMs) / 2, 0, new LongAdder());
    try (var sites = new ClosedSites(link, directory)) {
      List<String> options = List.of("-cp", classPath);
      if (system.equals(KAIKU)) {
        sites.startBorders(role -> List.of());
        options = sites.serviceOptions(classPath);
      } else {
        sites.startGateways(credentials);
      }
      try (var server = start(system, options, "server", sites.address(0), directory, "dc0");
          var client = start(system, options, "client", sites.address(1), directory, "dc1")) {
        var processes = new LinkedHashMap<Metric, DoubleSupplier>();
        processes.put(BusWorkload.SENDER_CPU, client::cpuSeconds);
        processes.put(BusWorkload.BORDERS_CPU, sites::cpuSeconds);
        processes.put(BusWorkload.RECEIVERS_CPU, server::cpuSeconds);
        List<JsonNode> runs = load(system, client, warmUp, processes);
        server.requireAlive();
        long calls = runs.stream().mapToLong(run -> run.path("calls").asLong()).sum();
        sites.requireCrossed(runs.getLast(), 2 * calls * bytes);
      }
    }
  }

  /**
   * Records the figures for each number of calls in flight, and returns the client's responses.
   *
   * @param processes the CPU time so far, in seconds, of the processes that are reported apart
   */
  private List<JsonNode> load(
      String system, WorkerProcess client, int warmUp, Map<Metric, DoubleSupplier> processes) {
    int firstSeconds = Math.min(warmUp, BusWorkload.FIRST_SECONDS);
    JsonNode first = client.execute(bytes + " " + inFlight.getFirst() + " " + firstSeconds);
    client.execute(bytes + " " + inFlight.getFirst() + " " + (warmUp - firstSeconds));
    List<JsonNode> runs = new ArrayList<>();
    for (int calls : inFlight) {
      var cpuSeconds = new LinkedHashMap<Metric, Double>();
      processes.forEach((metric, used) -> cpuSeconds.put(metric, used.getAsDouble()));
      JsonNode run = client.execute(bytes + " " + calls + " " + seconds);
      processes.forEach(
          (metric, used) -> cpuSeconds.merge(metric, used.getAsDouble(), (from, to) -> to - from));
      var figures = new LinkedHashMap<Metric, Double>();
      for (Metric metric : observer.isSet() ? List.of(RATE, ObserverOption.PERCENT) : METRICS) {
        figures.put(metric, run.path(metric.name()).asDouble());
        if (metric.equals(RATE)
            && border
            && runs.isEmpty()
            && firstSeconds == BusWorkload.FIRST_SECONDS) {
          figures.put(BusWorkload.FIRST_RATE, first.path(RATE.name()).asDouble());
        }
      }
      cpuSeconds.replaceAll((metric, used) -> used * 1e6 / run.path("calls").asLong());
      cpuSeconds.values().stream().reduce(Double::sum).ifPresent(all -> figures.put(CPU, all));
      figures.putAll(cpuSeconds);
      table.add(calls, system, figures);
      runs.add(run);
    }
    return runs;
  }

  private String delayed(String address) throws IOException {
    return roundTripMs == 0
        ? address
        : DelayProxy.start(address, TimeUnit.MILLISECONDS.toNanos(roundTripMs) / 2);
  }

  private WorkerProcess start(
      String system,
      List<String> jvmOptions,
      String role,
      String address,
      Path directory,
      String dataCentre)
      throws IOException {
    return WorkerProcess.start(
        Stream.concat(WorkerProcess.plainJava().stream(), jvmOptions.stream()).toList(),
        List.of(
            RpcWorker.class.getName(), system, role, address, directory.toString(), dataCentre));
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
            .put("seconds", seconds)
            .put("warmUpSeconds", warmUpS)
            .put("figures", table.rows().stream().map(this::json).toList());
    outputOptions
        .output()
        .event(runner.addTo(json, table), () -> String.join(System.lineSeparator(), lines));
  }
}
