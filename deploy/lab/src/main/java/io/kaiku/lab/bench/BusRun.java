package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.BusWorker;
import io.kaiku.lab.bench.bus.SharedProgress;
import io.kaiku.lab.bench.bus.ZenohWorker;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.ObserverSwitch;
import io.kaiku.lab.bench.worker.Payload;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Measures one system in one {@link BusWorkload}, with processes that it starts and stops. */
final class BusRun {
  /**
   * The rate in the first two thirds of the warm-up for latency. At the measured rate, the JIT
   * compiler would need minutes.
   */
  private static final int WARM_UP_RATE = 5_000;

  private final BusSystem system;
  private final BusWorkload workload;
  private final BusOptions options;
  private final int warmUpS;
  private final Path directory;
  private final Path progressFile;
  private final SharedProgress progress;

  /** The publisher, followed by the subscribers. */
  private final List<WorkerProcess> workers = new ArrayList<>();

  private final List<NatsServer> brokers = new ArrayList<>();
  private final LongAdder proxyBytes = new LongAdder();
  private final DelayProxy.EmulatedLink link;
  private final ClosedSites sites;

  private final Map<Metric, Double> values = new HashMap<>();

  /** The sum of the measured slices. */
  private Sample measured = new Sample(0, 0, 0, Map.of());

  /** The publisher's latest response. */
  private JsonNode published = MissingNode.getInstance();

  private @Nullable BusOutcome failure;

  /** The state of a run at one time, or its change over some time. */
  private record Sample(
      long nanos, long position, long proxyBytes, Map<String, Double> cpuSeconds) {
    Sample plus(int sign, Sample other) {
      var cpu = new LinkedHashMap<>(cpuSeconds);
      other.cpuSeconds.forEach((role, seconds) -> cpu.merge(role, sign * seconds, Double::sum));
      return new Sample(
          nanos + sign * other.nanos,
          position + sign * other.position,
          proxyBytes + sign * other.proxyBytes,
          cpu);
    }

    double rate() {
      return position * 1e9 / nanos;
    }
  }

  /** A part of a run. */
  private interface Step {
    void run() throws IOException;
  }

  private BusRun(
      BusSystem system, BusWorkload workload, BusOptions options, int warmUpS, Path directory)
      throws IOException {
    this.system = system;
    this.workload = workload;
    this.options = options;
    this.warmUpS = warmUpS;
    this.directory = directory;
    this.progressFile = Files.createTempFile(directory, "progress", "");
    this.progress = new SharedProgress(progressFile, workload.subscribers());
    this.link =
        new DelayProxy.EmulatedLink(
            TimeUnit.MILLISECONDS.toNanos(workload.traffic().roundTripMs()) / 2,
            options.linkMegabits,
            proxyBytes);
    this.sites = new ClosedSites(link, directory);
  }

  /**
   * Runs a workload with some systems. Several take {@link Turns} once all are warm.
   *
   * @param directory a directory for temporary files, which has the rivals' {@link TlsCredentials}
   */
  static Map<BusSystem, BusOutcome> measure(
      List<BusSystem> systems,
      BusWorkload workload,
      BusOptions options,
      int warmUpS,
      Path directory)
      throws IOException {
    List<BusRun> runs = new ArrayList<>();
    try {
      boolean takesTurns = workload.traffic().border();
      for (BusSystem system : systems) {
        int ownWarmUpS = takesTurns ? Turns.warmUpOf(system.label(), warmUpS) : warmUpS;
        var run = new BusRun(system, workload, options, ownWarmUpS, directory);
        runs.add(run);
        run.attempt(run::start);
        run.attempt(run::warmUp);
      }
      for (int seconds : takesTurns ? Turns.slices(options.seconds) : List.of(options.seconds)) {
        for (BusRun run : runs) {
          run.attempt(() -> run.measureSlice(seconds));
        }
      }
      var outcomes = new LinkedHashMap<BusSystem, BusOutcome>();
      for (BusRun run : runs) {
        run.attempt(() -> outcomes.put(run.system, run.outcome()));
        outcomes.computeIfAbsent(run.system, system -> run.failure);
      }
      return outcomes;
    } finally {
      runs.forEach(BusRun::stop);
    }
  }

  private void attempt(Step step) throws IOException {
    try {
      if (failure == null) {
        step.run();
      }
    } catch (CommandException e) {
      failure = new BusOutcome.Failed(String.valueOf(e.getMessage()));
      progress.stop();
    }
  }

  /** Starts the processes, and waits until events reach every subscriber. */
  private void start() throws IOException {
    String address = "";
    if (workload.traffic().border()) {
      if (system == BusSystem.NATS) {
        sites.startGateways(new TlsCredentials(directory));
      } else {
        sites.startBorders(this::jvmOptionsOf);
      }
      address = sites.address(0);
    } else if (system == BusSystem.NATS) {
      startBrokers();
      address = brokers.getFirst().url();
    }
    address = startWorker("publisher", List.of(), address).ready().path("address").asText();
    if (workload.traffic().border()) {
      address = sites.address(1);
    } else if (workload.traffic().roundTripMs() > 0) {
      address = DelayProxy.start(address, link);
    }
    int timedEvents = workload.kind() == BusWorkload.Kind.LATENCY ? timedEvents() : 0;
    var heap = List.of("-Xmx" + options.subscriberHeapMiB() + "m");
    for (int i = 0; i < workload.subscribers(); i++) {
      startWorker(
              "subscriber" + (i + 1),
              heap,
              brokers.size() > 1 ? brokers.get(workload.dataCentreOf(i + 1)).url() : address)
          .execute("subscribe " + i + ' ' + timedEvents);
    }
    publisher().execute("probe " + options.window(workload.bytes()));
  }

  private void startBrokers() throws IOException {
    int count = workload.traffic().dataCentres();
    List<Integer> ports = new ArrayList<>();
    for (int index = 0; index < count; index++) {
      ports.add(FreePorts.next());
      brokers.add(
          new NatsServer(
              new TlsCredentials(directory),
              count == 1 ? "" : NatsServer.gateway(index, ports.getLast(), ports)));
      var unused = brokers.getLast().url();
    }
  }

  private WorkerProcess startWorker(String role, List<String> jvmOptions, String address)
      throws IOException {
    var command = new ArrayList<String>();
    String content = options.content().name();
    if (system == BusSystem.ZENOH) {
      command.add(ZenohWorker.build().toString());
      content = Files.write(directory.resolve("content"), options.content().sample()).toString();
    } else {
      command.addAll(WorkerProcess.plainJava());
      command.addAll(jvmOptions);
      command.addAll(jvmOptionsOf(role));
      if (options.compressed) {
        command.add("-Dkaiku.gossipsub.topic.compression=on");
      }
      String classPath =
          WorkerClassPath.withRival(
              WorkerClassPath.kaiku(options.optionalLibraries), system.label());
      command.addAll(
          system == BusSystem.KAIKU && workload.traffic().border()
              ? sites.serviceOptions(classPath)
              : options.observer.jvmOptions(classPath));
      command.add(BusWorker.class.getName());
    }
    command.addAll(
        List.of(
            system.name(),
            address,
            directory.toString(),
            progressFile.toString(),
            Integer.toString(workload.subscribers()),
            Integer.toString(workload.bytes()),
            content,
            Integer.toString(workload.traffic().topics()),
            Integer.toString(workload.traffic().streams()),
            workload.dataCentreOf(workload.subscribers()) == 0
                ? ""
                : "dc" + workload.dataCentreOf(workers.size()),
            role));
    workers.add(WorkerProcess.start(List.of(), command));
    return workers.getLast();
  }

  private List<String> jvmOptionsOf(String role) {
    String size =
        workload.bytes()
            + "x"
            + workload.subscribers()
            + (workload.traffic().border() ? "-closed" : "");
    String name = String.join("-", system.label(), workload.kind().label(), size, role);
    return options.jvmOptions.stream().map(option -> option.replace("{name}", name)).toList();
  }

  private void stop() {
    progress.stop();
    // The publisher is last, because subscribers would redial their seed.
    workers.reversed().forEach(WorkerProcess::close);
    brokers.forEach(NatsServer::close);
    sites.close();
  }

  /** Warms the processes up, unless that is the beginning of the only flood. */
  private void warmUp() {
    int rate = workload.traffic().rate();
    if (workload.kind() == BusWorkload.Kind.LATENCY) {
      publisher().execute("pace " + WARM_UP_RATE + ' ' + WARM_UP_RATE * warmUpS * 2 / 3);
      publisher().execute("pace " + rate + ' ' + rate * warmUpS / 3);
    } else if (workload.traffic().border()) {
      Sample first = flood(0, Math.min(warmUpS, BusWorkload.FIRST_SECONDS));
      if (warmUpS >= BusWorkload.FIRST_SECONDS) {
        values.put(BusWorkload.FIRST_RATE, first.rate());
        var unused = flood(0, warmUpS - BusWorkload.FIRST_SECONDS);
      }
    }
  }

  private void measureSlice(int seconds) {
    if (workload.kind() == BusWorkload.Kind.THROUGHPUT) {
      measured =
          measured.plus(
              1, flood(workload.traffic().border() ? Turns.SETTLING_S : warmUpS, seconds));
    } else {
      int rate = workload.traffic().rate();
      Sample first = sample();
      published = publisher().execute("pace " + rate + ' ' + rate * seconds);
      measured = measured.plus(1, sample().plus(-1, first));
    }
  }

  /** Floods for two periods, and returns the change in the second. */
  private Sample flood(int unmeasuredS, int seconds) {
    int awaiting = workload.traffic().awaiting();
    progress.resume();
    publisher().send(awaiting == 0 ? "flood" : "flood-and-wait " + awaiting);
    await(unmeasuredS);
    Sample first = sample();
    if (options.observer.isSet()) {
      values.put(ObserverOption.PERCENT, ObserverSwitch.measure(progress::slowest, seconds));
    } else {
      await(seconds);
    }
    Sample change = sample().plus(-1, first);
    progress.stop();
    published = publisher().receive();
    return change;
  }

  /** Records the latencies of the slowest subscriber. */
  private void addLatencies(List<JsonNode> reports) {
    double delayMicros = workload.traffic().border() ? link.delayNanos() / 1e3 : 0;
    for (JsonNode report : reports) {
      var micros =
          new SampleSeries(
              report.path("eachNanos").valueStream().map(nanos -> nanos.asLong() / 1e3).toList());
      values.merge(BusWorkload.P50, micros.percentile(50) - delayMicros, Math::max);
      values.merge(BusWorkload.P99, micros.percentile(99) - delayMicros, Math::max);
    }
  }

  private BusOutcome outcome() {
    String command = "report " + published.path("events").asLong();
    List<JsonNode> reports = subscribers().stream().map(each -> each.execute(command)).toList();
    if (workload.kind() == BusWorkload.Kind.THROUGHPUT) {
      values.put(BusWorkload.RATE, measured.rate());
    } else {
      addLatencies(reports);
    }
    DeliveryFaults faults =
        reports.stream()
            .map(DeliveryFaults::from)
            .reduce(DeliveryFaults.NONE, DeliveryFaults::plus);
    if (!faults.equals(DeliveryFaults.NONE)) {
      return new BusOutcome.Faulty(published.path("events").asLong(), faults);
    }
    long events = measured.position;
    if (published.path("stalled").asBoolean() || events == 0) {
      return new BusOutcome.Failed("a subscriber stalled, and handled its events only later");
    }
    if (workload.traffic().border()) {
      int leastBytes =
          options.content() == EventContent.RANDOM ? workload.bytes() - Payload.MIN_BYTES : 1;
      sites.requireCrossed(published, published.path("events").asLong() * leastBytes);
    }
    var cpuMicros = new LinkedHashMap<>(measured.cpuSeconds);
    cpuMicros.replaceAll((role, seconds) -> seconds * 1e6 / events);
    var figures = new HashMap<>(values);
    figures.put(BusWorkload.CPU, cpuMicros.values().stream().reduce(0.0, Double::sum));
    if (workload.traffic().border()) {
      cpuMicros.forEach((role, micros) -> figures.put(BusWorkload.cpuOf(role), micros));
    }
    if (workload.traffic().roundTripMs() > 0) {
      long bytes = measured.proxyBytes;
      if (bytes < events) {
        return new BusOutcome.Failed("the events have bypassed the proxy");
      }
      figures.put(BusWorkload.PROXY_BYTES, (double) bytes / events);
    }
    return new BusOutcome.Measured(
        figures, cpuMicros, published.path("nativeSignatures").asBoolean());
  }

  private Sample sample() {
    var cpuSeconds = new LinkedHashMap<String, Double>();
    cpuSeconds.put("publisher", publisher().cpuSeconds());
    cpuSeconds.put(
        "subscribers", subscribers().stream().mapToDouble(WorkerProcess::cpuSeconds).sum());
    if (!brokers.isEmpty()) {
      cpuSeconds.put(
          "broker", brokers.stream().mapToDouble(broker -> broker.child().cpuSeconds()).sum());
    }
    if (workload.traffic().border()) {
      cpuSeconds.put(system == BusSystem.NATS ? "broker" : "borders", sites.cpuSeconds());
    }
    return new Sample(System.nanoTime(), progress.slowest(), proxyBytes.sum(), cpuSeconds);
  }

  /** Waits for a time, and fails early if a worker exits. */
  private void await(int seconds) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    for (long now = System.nanoTime(); now - endNanos < 0; now = System.nanoTime()) {
      LockSupport.parkNanos(Math.min(endNanos - now, TimeUnit.SECONDS.toNanos(1)));
      workers.forEach(WorkerProcess::requireAlive);
    }
  }

  private int timedEvents() {
    return workload.traffic().rate() * options.seconds;
  }

  private WorkerProcess publisher() {
    return workers.getFirst();
  }

  private List<WorkerProcess> subscribers() {
    return workers.subList(1, workers.size());
  }
}
