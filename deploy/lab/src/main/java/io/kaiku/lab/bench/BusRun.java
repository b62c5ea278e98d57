package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.bus.BusWorker;
import io.kaiku.lab.bench.bus.DeliveryFaults;
import io.kaiku.lab.bench.bus.EventContent;
import io.kaiku.lab.bench.bus.NatsServer;
import io.kaiku.lab.bench.bus.ObserverSwitch;
import io.kaiku.lab.bench.bus.Payload;
import io.kaiku.lab.bench.bus.SharedProgress;
import io.kaiku.lab.bench.bus.TlsCredentials;
import io.kaiku.lab.bench.bus.ZenohWorker;
import io.kaiku.lab.bench.durable.FreePorts;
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

  /** The state of a run at one time. */
  private record Sample(
      long nanos, long position, long proxyBytes, Map<String, Double> cpuSeconds) {
    double rateSince(Sample earlier) {
      return (position - earlier.position) * 1e9 / (nanos - earlier.nanos);
    }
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
   * Runs a workload.
   *
   * @param directory a directory for temporary files, which has the rivals' {@link TlsCredentials}
   */
  static BusOutcome measure(
      BusSystem system, BusWorkload workload, BusOptions options, int warmUpS, Path directory)
      throws IOException {
    var run = new BusRun(system, workload, options, warmUpS, directory);
    try {
      run.start();
      return workload.kind() == BusWorkload.Kind.THROUGHPUT ? run.throughput() : run.latency();
    } catch (CommandException e) {
      return new BusOutcome.Failed(String.valueOf(e.getMessage()));
    } finally {
      run.stop();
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
      String classPath = BusClassPath.of(system, options.optionalLibraries);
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

  private BusOutcome throughput() {
    int awaiting = workload.traffic().awaiting();
    publisher().send(awaiting == 0 ? "flood" : "flood-and-wait " + awaiting);
    Sample cold = sample();
    await(Math.min(warmUpS, BusWorkload.FIRST_SECONDS));
    Sample early = sample();
    await(Math.max(0, warmUpS - BusWorkload.FIRST_SECONDS));
    Sample first = sample();
    var values = new HashMap<Metric, Double>();
    if (options.observer.isSet()) {
      values.put(
          ObserverOption.PERCENT, ObserverSwitch.measure(progress::slowest, options.seconds));
    } else {
      await(options.seconds);
    }
    Sample last = sample();
    progress.stop();
    JsonNode published = publisher().receive();
    values.put(BusWorkload.RATE, last.rateSince(first));
    if (warmUpS >= BusWorkload.FIRST_SECONDS) {
      values.put(BusWorkload.FIRST_RATE, early.rateSince(cold));
    }
    return outcome(published, reports(published), values, first, last);
  }

  private BusOutcome latency() {
    int rate = workload.traffic().rate();
    publisher().execute("pace " + WARM_UP_RATE + ' ' + WARM_UP_RATE * warmUpS * 2 / 3);
    publisher().execute("pace " + rate + ' ' + rate * warmUpS / 3);
    Sample first = sample();
    JsonNode published = publisher().execute("pace " + rate + ' ' + timedEvents());
    Sample last = sample();
    List<JsonNode> reports = reports(published);
    var slowest = new HashMap<Metric, Double>();
    for (JsonNode report : reports) {
      var micros =
          new SampleSeries(
              report.path("eachNanos").valueStream().map(nanos -> nanos.asLong() / 1e3).toList());
      slowest.merge(BusWorkload.P50, micros.percentile(50), Math::max);
      slowest.merge(BusWorkload.P99, micros.percentile(99), Math::max);
    }
    if (workload.traffic().border()) {
      slowest.replaceAll((metric, micros) -> micros - link.delayNanos() / 1e3);
    }
    return outcome(published, reports, slowest, first, last);
  }

  private List<JsonNode> reports(JsonNode published) {
    String command = "report " + published.path("events").asLong();
    return subscribers().stream().map(subscriber -> subscriber.execute(command)).toList();
  }

  private BusOutcome outcome(
      JsonNode published,
      List<JsonNode> reports,
      Map<Metric, Double> values,
      Sample first,
      Sample last) {
    DeliveryFaults faults =
        reports.stream()
            .map(DeliveryFaults::from)
            .reduce(DeliveryFaults.NONE, DeliveryFaults::plus);
    if (!faults.equals(DeliveryFaults.NONE)) {
      return new BusOutcome.Faulty(published.path("events").asLong(), faults);
    }
    long events = last.position - first.position;
    if (published.path("stalled").asBoolean() || events == 0) {
      return new BusOutcome.Failed("a subscriber stalled, and handled its events only later");
    }
    if (workload.traffic().border()) {
      int leastBytes =
          options.content() == EventContent.RANDOM ? workload.bytes() - Payload.MIN_BYTES : 1;
      sites.requireCrossed(published, published.path("events").asLong() * leastBytes);
    }
    var cpuMicros = new LinkedHashMap<>(last.cpuSeconds);
    first.cpuSeconds.forEach(
        (role, before) -> cpuMicros.merge(role, before, (to, from) -> (to - from) * 1e6 / events));
    var figures = new HashMap<>(values);
    figures.put(BusWorkload.CPU, cpuMicros.values().stream().reduce(0.0, Double::sum));
    if (workload.traffic().border()) {
      cpuMicros.forEach((role, micros) -> figures.put(BusWorkload.cpuOf(role), micros));
    }
    if (workload.traffic().roundTripMs() > 0) {
      long bytes = last.proxyBytes - first.proxyBytes;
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
