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
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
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

  /** Kaiku over the same round trip without border nodes, which is a reference and no rival. */
  private static final String DIRECT = "direct";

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
      defaultValue = "64,1",
      description = "Numbers of concurrent calls, 1 to 8192 (default: ${DEFAULT-VALUE}).")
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
              + " of two data centres, with --round-trip-ms between these. Also measures Kaiku's"
              + " direct path.")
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
    inFlight = inFlight.stream().distinct().toList();
    inFlight.forEach(calls -> OptionChecks.check(spec, "--in-flight", calls, 1, 8_192));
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
      record(
          system.getKey(),
          border
              ? measureClosed(system.getKey(), system.getValue(), warmUp, credentials)
              : measureDirect(system.getKey(), system.getValue(), warmUp, credentials));
    }
    if (border) {
      System.err.println("kaiku: measuring kaiku without border nodes");
      record(
          DIRECT,
          measureDirect(KAIKU, BusClassPath.of(BusSystem.KAIKU, false), warmUp, credentials));
    }
  }

  private void record(String system, List<JsonNode> results) {
    for (int i = 0; i < inFlight.size(); i++) {
      for (Metric metric : observer.isSet() ? List.of(RATE, ObserverOption.PERCENT) : METRICS) {
        table.add(
            inFlight.get(i), system, Map.of(metric, results.get(i).path(metric.name()).asDouble()));
      }
    }
  }

  /** Returns the figures of a system for each number of calls in flight. */
  private List<JsonNode> measureDirect(
      String system, String classPath, int warmUp, TlsCredentials credentials) throws IOException {
    Path directory = credentials.directory();
    try (NatsServer broker = system.equals("nats") ? new NatsServer(credentials) : null;
        var server =
            start(system, classPath, "server", broker == null ? "" : broker.url(), directory, "");
        var client =
            start(
                system,
                classPath,
                "client",
                delayed(server.ready().path("address").asText()),
                directory,
                "")) {
      return load(client, warmUp);
    }
  }

  /** Returns the same figures for a client and a server in two {@link ClosedSites}. */
  private List<JsonNode> measureClosed(
      String system, String classPath, int warmUp, TlsCredentials credentials) throws IOException {
    Path directory = credentials.directory();
    try (var sites = new ClosedSites(roundTripMs, new LongAdder())) {
      if (system.equals(KAIKU)) {
        sites.startBorders(role -> List.of());
      } else {
        sites.startGateways(credentials);
      }
      try (var server = start(system, classPath, "server", sites.address(0), directory, "dc0");
          var client = start(system, classPath, "client", sites.address(1), directory, "dc1")) {
        List<JsonNode> runs = load(client, warmUp);
        server.requireAlive();
        long calls = runs.stream().mapToLong(run -> run.path("calls").asLong()).sum();
        sites.requireCrossed(runs.getLast(), 2 * calls * bytes);
        return runs;
      }
    }
  }

  private List<JsonNode> load(WorkerProcess client, int warmUp) {
    client.execute(bytes + " " + inFlight.getFirst() + " " + warmUp);
    return inFlight.stream()
        .map(calls -> client.execute(bytes + " " + calls + " " + seconds))
        .toList();
  }

  private String delayed(String address) throws IOException {
    return roundTripMs == 0
        ? address
        : DelayProxy.start(address, TimeUnit.MILLISECONDS.toNanos(roundTripMs) / 2);
  }

  private WorkerProcess start(
      String system,
      String classPath,
      String role,
      String address,
      Path directory,
      String dataCentre)
      throws IOException {
    return WorkerProcess.start(
        Stream.concat(WorkerProcess.plainJava().stream(), observer.jvmOptions(classPath).stream())
            .toList(),
        List.of(
            RpcWorker.class.getName(), system, role, address, directory.toString(), dataCentre));
  }

  private OptionalDouble aboveDirect(Row<Integer> row) {
    return border && row.metric().equals(BusWorkload.P50)
        ? OptionalDouble.of(row.median(KAIKU).orElseThrow() - row.median(DIRECT).orElseThrow())
        : OptionalDouble.empty();
  }

  private String compare(Row<Integer> row) {
    var text = new StringJoiner("  ");
    row.ratio(KAIKU, against::contains)
        .ifPresent(ratio -> text.add(String.format(Locale.ROOT, "%.2f", ratio)));
    aboveDirect(row)
        .ifPresent(
            micros -> text.add(String.format(Locale.ROOT, "(%,.0f µs above direct)", micros)));
    return text.toString();
  }

  private JsonFields json(Row<Integer> row) {
    var json =
        JsonFields.document().put("inFlight", row.workload()).put("figure", row.metric().name());
    row.medians().forEach((system, value) -> json.put(system, value.longValue()));
    row.ratio(KAIKU, against::contains).ifPresent(ratio -> json.put("ratio", ratio));
    aboveDirect(row).ifPresent(micros -> json.put("aboveDirect", (long) micros));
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
