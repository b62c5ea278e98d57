package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.rpc.RpcWorker;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The processes of one system in {@code kaiku bench rpc}. */
final class RpcRun implements AutoCloseable {
  private static final Metric CPU = new Metric("cpuMicrosPerCall", "CPU µs/call", false);

  final String system;

  private final int bytes;
  private final int entities;
  private final TlsCredentials credentials;

  /** The servers, followed by the client. */
  private final List<WorkerProcess> workers = new ArrayList<>();

  private @Nullable NatsServer broker;
  private @Nullable ClosedSites sites;
  private @Nullable Double firstRate;
  private JsonNode latest = MissingNode.getInstance();
  private long calls;

  RpcRun(String system, int bytes, int entities, TlsCredentials credentials) {
    this.entities = entities;
    this.system = system;
    this.bytes = bytes;
    this.credentials = credentials;
  }

  /** Starts the processes, with a delay on the client's connection. */
  void startDirect(List<String> jvmOptions, int roundTripMs) throws IOException {
    broker = system.equals("nats") ? new NatsServer(credentials) : null;
    start(jvmOptions, "server", broker == null ? "" : broker.url(), "");
    String address = workers.getFirst().ready().path("address").asText();
    while (entities > 0 && workers.size() < RpcWorker.REPLICAS) {
      start(jvmOptions, "server", address, "");
    }
    start(
        jvmOptions,
        "client",
        roundTripMs == 0 ? address : DelayProxy.start(address, delayNanos(roundTripMs)),
        "");
  }

  /** Starts the processes in two {@link ClosedSites}. */
  void startClosed(String classPath, int roundTripMs) throws IOException {
    var link = new DelayProxy.EmulatedLink(delayNanos(roundTripMs), 0, new LongAdder());
    var closed = new ClosedSites(link, credentials.directory());
    sites = closed;
    List<String> jvmOptions = List.of("-cp", classPath);
    if (system.equals(Contender.KAIKU)) {
      closed.startBorders(role -> List.of());
      jvmOptions = closed.serviceOptions(classPath);
    } else {
      closed.startGateways(credentials);
    }
    start(jvmOptions, "server", closed.address(0), "dc0");
    start(jvmOptions, "client", closed.address(1), "dc1");
  }

  void warmUp(int inFlight, int seconds) {
    int firstSeconds = sites == null ? seconds : Math.min(seconds, BusWorkload.FIRST_SECONDS);
    call(inFlight, firstSeconds);
    if (sites != null && firstSeconds == BusWorkload.FIRST_SECONDS) {
      firstRate = latest.path(RpcBenchmark.RATE.name()).asDouble();
      call(inFlight, seconds - firstSeconds);
    }
  }

  /** Returns figures of the client. Between sites, the first rate and the CPU times follow them. */
  Map<Metric, Double> measure(int inFlight, int seconds, List<Metric> metrics) {
    Map<Metric, Double> before = cpuSeconds();
    call(inFlight, seconds);
    Map<Metric, Double> cpuMicros = cpuSeconds();
    before.forEach(
        (metric, from) ->
            cpuMicros.merge(
                metric, from, (to, same) -> (to - from) * 1e6 / latest.path("calls").asLong()));
    var figures = new LinkedHashMap<Metric, Double>();
    metrics.forEach(metric -> figures.put(metric, latest.path(metric.name()).asDouble()));
    if (firstRate != null) {
      figures.put(BusWorkload.FIRST_RATE, firstRate);
      firstRate = null;
    }
    cpuMicros.values().forEach(micros -> figures.merge(CPU, micros, Double::sum));
    figures.putAll(cpuMicros);
    return figures;
  }

  /** Fails unless the calls have crossed the border nodes and the delayed link. */
  void requireCrossed() {
    workers.getFirst().requireAlive();
    Objects.requireNonNull(sites).requireCrossed(latest, 2 * calls * bytes);
  }

  @Override
  public void close() {
    workers.reversed().forEach(WorkerProcess::close);
    Stream.ofNullable(broker).forEach(NatsServer::close);
    Stream.ofNullable(sites).forEach(ClosedSites::close);
  }

  private void call(int inFlight, int seconds) {
    latest = workers.getLast().execute(bytes + " " + inFlight + " " + seconds);
    calls += latest.path("calls").asLong();
  }

  private Map<Metric, Double> cpuSeconds() {
    var seconds = new LinkedHashMap<Metric, Double>();
    if (sites != null) {
      seconds.put(BusWorkload.SENDER_CPU, workers.getLast().cpuSeconds());
      seconds.put(BusWorkload.BORDERS_CPU, sites.cpuSeconds());
      seconds.put(BusWorkload.RECEIVERS_CPU, workers.getFirst().cpuSeconds());
    }
    return seconds;
  }

  private static long delayNanos(int roundTripMs) {
    return TimeUnit.MILLISECONDS.toNanos(roundTripMs) / 2;
  }

  private void start(List<String> jvmOptions, String role, String address, String dataCentre)
      throws IOException {
    workers.add(
        WorkerProcess.start(
            Stream.concat(WorkerProcess.plainJava().stream(), jvmOptions.stream()).toList(),
            List.of(
                RpcWorker.class.getName(),
                system,
                role,
                address,
                credentials.directory().toString(),
                dataCentre,
                Integer.toString(entities))));
  }
}
