package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.bus.BusWorkload;
import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.RepeatedBenchmark;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.Turns;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.rpc.RpcWorker;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

/** Compares request/reply with NATS and grpc-java, and entities with Pekko Cluster Sharding. */
@Command(
    name = "rpc",
    description =
        "Rate and latency of calls from a client process to a server process that echoes them.")
final class RpcBenchmark extends RepeatedBenchmark {
  private static final Metric CPU = Metric.cost("cpuMicrosPerCall", "CPU µs/call");
  private static final String UNKEYED = "unkeyed";

  private final Supplier<List<String>> against =
      options
          .choices("--against", "", List.of("nats", "grpc", "pekko"))
          .help("Also measure these systems, with TLS. NATS is built with Go on first use");
  private final Supplier<Integer> bytes =
      options.number("--bytes", 128, Long.BYTES, 128 << 10).help("Size of requests and responses");
  private final Supplier<List<Integer>> inFlight =
      options
          .numbers("--in-flight", "", 1, 16_384)
          .help("Numbers of concurrent calls: by default 64,1, or 12000,1 with --border");
  private final Supplier<Integer> seconds =
      options.seconds("--seconds", 30, 1, 600).help("Duration of each measurement");
  private final Supplier<Integer> warmUpS =
      options.seconds("--warm-up", 30, 0, 600).help("Warm-up of each system");
  private final Supplier<Integer> roundTripMs =
      options
          .number("--round-trip-ms", 0, 0, 500)
          .help("Round trip that a proxy adds to the client's connection");
  private final Supplier<Boolean> border =
      options.flag(
          "--border",
          "Connect the client and the server only through a border node or a NATS gateway in each"
              + " of two data centres, with --round-trip-ms between these. Kaiku then has tickets"
              + " and an observer");
  private final Supplier<Integer> entities =
      options
          .number("--entities", 0, 0, 100_000)
          .help(
              "Call this many entities on three replicas in turn, and then the same replicas"
                  + " without keys. The only rival is pekko, with Cluster Sharding");
  private final ObserverOption observer = options.include(new ObserverOption());

  private record Calls(int inFlight) implements BenchCase {
    @Override
    public String title() {
      return inFlight + " in flight";
    }
  }

  @Override
  protected void run() throws IOException, GeneralSecurityException {
    List<String> rivals = against.get();
    boolean hasEntities = entities.get() > 0;
    options.require(!border.get() || roundTripMs.get() > 0, "--border needs --round-trip-ms");
    options.require(
        !border.get() || !rivals.contains("grpc"), "with --border, the only rival is nats");
    options.require(!hasEntities || roundTripMs.get() == 0, "--entities excludes --round-trip-ms");
    observer.check(!rivals.isEmpty() || border.get() || hasEntities, seconds.get());
    options.require(
        rivals.stream().allMatch(rival -> rival.equals("pekko") == hasEntities),
        "--against accepts nats and grpc without --entities, and only pekko with it");
    TlsCredentials credentials =
        prepare(rivals.stream().map(RpcBenchmark::libraryOf).toList(), BenchDirectory.create());
    var systems =
        new ArrayList<>(
            hasEntities ? List.of(ResultTable.KAIKU, UNKEYED) : List.of(ResultTable.KAIKU));
    systems.addAll(rivals);
    List<Integer> counts =
        inFlight.get().isEmpty() ? List.of(border.get() ? 12_000 : 64, 1) : inFlight.get();
    List<BenchTrial.Round> rounds =
        counts.stream()
            .map(Calls::new)
            .flatMap(
                calls ->
                    border.get()
                        ? Turns.slices(calls, seconds.get()).stream()
                        : Stream.of(new BenchTrial.Round(calls, seconds.get())))
            .toList();
    var first = new Calls(counts.getFirst());
    repeat(
        warmUpS.get(),
        warmUp -> {
          Starter starter = system -> new Run(system, first, warmUp, credentials);
          if (border.get()) {
            compare(first, systems, rounds, starter);
          } else {
            compareInSequence(first, systems, rounds, starter);
          }
        });
  }

  private static String libraryOf(String system) {
    return system.equals("pekko") ? "sharding" : system;
  }

  @Override
  protected boolean survivesFailures() {
    return false;
  }

  @Override
  protected void addResults(JsonFields json) {
    json.put("figures", table.rows().stream().map(this::json).toList());
    super.addResults(json);
  }

  private JsonFields json(ResultTable.Row row) {
    var json =
        JsonFields.document()
            .put("inFlight", ((Calls) row.workload()).inFlight)
            .put("figure", row.metric().name());
    row.samples().forEach((system, series) -> json.put(system, (long) series.median()));
    row.toBest(against.get()::contains)
        .ifPresent(best -> json.put("ratio", best.value().orElseThrow()));
    return json;
  }

  /** The processes of one system. */
  private final class Run implements BenchTrial {
    private final String system;
    private final Calls warmUpCalls;
    private final int ownWarmUpS;
    private final TlsCredentials credentials;
    private final ClosedSites sites;

    /** The servers, followed by the client. */
    private final List<WorkerProcess> workers = new ArrayList<>();

    private @Nullable NatsServer broker;
    private JsonNode latest = MissingNode.getInstance();
    private long calls;

    Run(String system, Calls warmUpCalls, int warmUpS, TlsCredentials credentials) {
      this.system = system;
      this.warmUpCalls = warmUpCalls;
      this.ownWarmUpS = border.get() ? Turns.warmUpOf(system, warmUpS) : warmUpS;
      this.credentials = credentials;
      this.sites =
          new ClosedSites(
              DelayProxy.EmulatedLink.of(roundTripMs.get(), 0), credentials.directory());
    }

    @Override
    public void warmUp(Figures figures) throws IOException {
      String classPath = WorkerClassPath.withRival(WorkerClassPath.kaiku(false), libraryOf(system));
      if (border.get()) {
        startClosed(classPath);
        call(warmUpCalls, Math.min(ownWarmUpS, BusWorkload.FIRST_SECONDS));
        if (ownWarmUpS >= BusWorkload.FIRST_SECONDS) {
          figures.put(BusWorkload.FIRST_RATE, latest.path(Metric.CALL_RATE.name()).asDouble());
          call(warmUpCalls, ownWarmUpS - BusWorkload.FIRST_SECONDS);
        }
      } else {
        // The keeper of the entities has a data directory.
        boolean keeps = entities.get() > 0 && !system.equals("pekko");
        startDirect(
            observer.jvmOptionsFor(
                keeps ? WorkerClassPath.withLibrary(classPath, "h2-mvstore") : classPath));
        call(warmUpCalls, ownWarmUpS);
      }
    }

    /** Starts the processes, with a delay on the client's connection. */
    private void startDirect(List<String> jvmOptions) throws IOException {
      broker = system.equals("nats") ? new NatsServer(credentials) : null;
      start(jvmOptions, "server", broker == null ? "" : broker.url(), "");
      String address = workers.getFirst().address();
      while (entities.get() > 0 && workers.size() < RpcWorker.REPLICAS) {
        start(jvmOptions, "server", address, "");
      }
      start(
          jvmOptions,
          "client",
          roundTripMs.get() == 0 ? address : DelayProxy.start(address, roundTripMs.get()),
          "");
    }

    private void startClosed(String classPath) throws IOException {
      List<String> jvmOptions = List.of("-cp", classPath);
      if (system.equals(ResultTable.KAIKU)) {
        sites.startBorders(role -> List.of());
        jvmOptions = sites.serviceOptions(classPath);
      } else {
        sites.startGateways(credentials);
      }
      start(jvmOptions, "server", sites.address(0), "dc0");
      start(jvmOptions, "client", sites.address(1), "dc1");
    }

    private void start(List<String> jvmOptions, String role, String address, String dataCentre)
        throws IOException {
      var jvm = new ArrayList<>(WorkerProcess.plainJava());
      jvm.addAll(jvmOptions);
      workers.add(
          WorkerProcess.startWorker(
              jvm,
              "rpc",
              List.of(system, role, address, credentials.directory(), dataCentre, entities.get())));
    }

    /** Adds the figures of the client. Between sites, the CPU times follow them. */
    @Override
    public void round(BenchTrial.Round round, Figures figures) {
      Map<Metric, Double> before = cpuSeconds();
      call((Calls) round.workload(), round.seconds());
      Map<Metric, Double> used = cpuSeconds();
      before.forEach((role, from) -> used.merge(role, -from, Double::sum));
      for (Metric metric :
          observer.isSet()
              ? List.of(Metric.CALL_RATE, ObserverOption.PERCENT)
              : List.of(Metric.CALL_RATE, Metric.P50, Metric.P99)) {
        figures.put(metric, latest.path(metric.name()).asDouble());
      }
      if (border.get()) {
        figures.putCpu(CPU, used, latest.path("calls").asLong());
      }
    }

    private void call(Calls workload, int forSeconds) {
      latest = workers.getLast().execute("call", bytes.get(), workload.inFlight, forSeconds);
      calls += latest.path("calls").asLong();
    }

    private Map<Metric, Double> cpuSeconds() {
      var byRole = new LinkedHashMap<Metric, Double>();
      byRole.put(BusWorkload.SENDER_CPU, workers.getLast().cpuSeconds());
      byRole.put(BusWorkload.BORDERS_CPU, sites.cpuSeconds());
      byRole.put(BusWorkload.RECEIVERS_CPU, workers.getFirst().cpuSeconds());
      return byRole;
    }

    /** Fails unless the calls between sites have crossed the border nodes and the delayed link. */
    @Override
    public void finish(Figures figures) {
      if (border.get()) {
        workers.getFirst().requireAlive();
        sites.requireCrossed(latest, 2 * calls * bytes.get());
      }
    }

    @Override
    public void close() {
      workers.reversed().forEach(WorkerProcess::close);
      Stream.ofNullable(broker).forEach(NatsServer::close);
      sites.close();
    }
  }
}
