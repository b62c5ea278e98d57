package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.bus.BusOptions;
import io.kaiku.lab.bench.bus.BusWorkload;
import io.kaiku.lab.bench.bus.SharedProgress;
import io.kaiku.lab.bench.bus.ZenohWorker;
import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.compare.Turns;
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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Measures one system in one {@link BusWorkload}, with processes that it starts and stops. */
final class BusRun implements BenchTrial {
  /**
   * The rate in the first two thirds of the warm-up for latency. At the measured rate, the JIT
   * compiler would need minutes.
   */
  private static final int WARM_UP_RATE = 5_000;

  private final String system;
  private final BusWorkload workload;
  private final BusWorkload.Traffic traffic;
  private final BusOptions options;
  private final ObserverOption observer;
  private final int warmUpS;
  private final TlsCredentials credentials;
  private final ResultTable table;
  private final Path progressFile;
  private final SharedProgress progress;

  /** The publisher, followed by the subscribers. */
  private final List<WorkerProcess> workers = new ArrayList<>();

  private final List<NatsServer> brokers = new ArrayList<>();

  private final DelayProxy.EmulatedLink link;
  private final ClosedSites sites;

  private OptionalDouble firstRate = OptionalDouble.empty();
  private double observedPercent;

  /** The sum of the measured slices. */
  private Sample measured = new Sample(0, 0, 0, Map.of());

  /** The publisher's latest response. */
  private JsonNode published = MissingNode.getInstance();

  /** The state of a run at one time, or its change over some time. */
  private record Sample(
      long nanos, long position, long proxyBytes, Map<Metric, Double> cpuSeconds) {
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

  /** Creates a run without processes. It notes its delivery faults in the table. */
  BusRun(
      String system,
      BusWorkload workload,
      BusOptions options,
      ObserverOption observer,
      int warmUpS,
      TlsCredentials credentials,
      ResultTable table)
      throws IOException {
    this.system = system;
    this.workload = workload;
    this.traffic = workload.traffic();
    this.options = options;
    this.observer = observer;
    this.warmUpS = traffic.border() ? Turns.warmUpOf(system, warmUpS) : warmUpS;
    this.credentials = credentials;
    this.table = table;
    this.progressFile = Files.createTempFile(credentials.directory(), "progress", "");
    this.progress = new SharedProgress(progressFile, workload.subscribers());
    this.link = DelayProxy.EmulatedLink.of(traffic.roundTripMs(), options.linkMegabits.get());
    this.sites = new ClosedSites(link, credentials.directory());
    table.setNotes(workload, system, Map.of());
  }

  /** Starts the processes, and waits until events reach every subscriber. */
  private void start() throws IOException {
    String address = "";
    if (traffic.border()) {
      if (system.equals("nats")) {
        sites.startGateways(credentials);
      } else {
        sites.startBorders(this::jvmOptionsOf);
      }
      address = sites.address(0);
    } else if (system.equals("nats")) {
      startBrokers();
      address = brokers.getFirst().url();
    }
    address = startWorker("publisher", List.of(), address).address();
    if (traffic.border()) {
      address = sites.address(1);
    } else if (traffic.roundTripMs() > 0) {
      address = DelayProxy.start(address, link);
    }
    int timedEvents =
        workload.kind() == BusWorkload.Kind.LATENCY ? traffic.rate() * options.seconds.get() : 0;
    var heap = List.of("-Xmx" + options.subscriberHeapMiB.get() + "m");
    for (int i = 0; i < workload.subscribers(); i++) {
      startWorker(
              "subscriber" + (i + 1),
              heap,
              brokers.size() > 1 ? brokers.get(workload.dataCentreOf(i + 1)).url() : address)
          .execute("subscribe", i, timedEvents);
    }
    publisher().execute("probe", options.window(workload.bytes()));
  }

  private void startBrokers() throws IOException {
    int count = traffic.dataCentres();
    List<Integer> ports = new ArrayList<>();
    for (int index = 0; index < count; index++) {
      ports.add(FreePorts.next());
      brokers.add(
          new NatsServer(
              credentials, count == 1 ? "" : NatsServer.gateway(index, ports.getLast(), ports)));
      var unused = brokers.getLast().url();
    }
  }

  private WorkerProcess startWorker(String role, List<String> jvmOptions, String address)
      throws IOException {
    boolean isZenoh = system.equals("zenoh");
    Object content =
        isZenoh
            ? Files.write(credentials.directory().resolve("content"), options.content().sample())
            : options.content();
    String dataCentre =
        workload.dataCentreOf(workload.subscribers()) == 0
            ? ""
            : "dc" + workload.dataCentreOf(workers.size());
    List<String> arguments =
        Stream.of(
                system,
                address,
                credentials.directory(),
                progressFile,
                workload.subscribers(),
                workload.bytes(),
                content,
                traffic.topics(),
                traffic.streams(),
                dataCentre,
                role)
            .map(String::valueOf)
            .toList();
    workers.add(
        isZenoh
            ? WorkerProcess.start(List.of(ZenohWorker.build().toString()), arguments)
            : WorkerProcess.startWorker(jvm(role, jvmOptions), "bus", arguments));
    return workers.getLast();
  }

  private List<String> jvm(String role, List<String> jvmOptions) throws IOException {
    var command = new ArrayList<>(WorkerProcess.plainJava());
    command.addAll(jvmOptions);
    command.addAll(jvmOptionsOf(role));
    if (options.compressed.get()) {
      command.add("-Dkaiku.gossipsub.topic.compression=on");
    }
    String classPath =
        WorkerClassPath.withRival(WorkerClassPath.kaiku(options.optionalLibraries.get()), system);
    command.addAll(
        system.equals(ResultTable.KAIKU) && traffic.border()
            ? sites.serviceOptions(classPath)
            : observer.jvmOptionsFor(classPath));
    return command;
  }

  private List<String> jvmOptionsOf(String role) {
    String size =
        workload.bytes() + "x" + workload.subscribers() + (traffic.border() ? "-closed" : "");
    return BenchOptions.withName(
        options.jvmOptions.get(), String.join("-", system, workload.kind().label(), size, role));
  }

  @Override
  public void close() {
    progress.stop();
    // The publisher is last, because subscribers would redial their seed.
    workers.reversed().forEach(WorkerProcess::close);
    brokers.forEach(NatsServer::close);
    sites.close();
  }

  /** Starts the processes. It warms them up, unless that is the beginning of the only flood. */
  @Override
  public void warmUp(Figures figures) throws IOException {
    start();
    if (workload.kind() == BusWorkload.Kind.LATENCY) {
      publisher().execute("pace", WARM_UP_RATE, WARM_UP_RATE * warmUpS * 2 / 3);
      publisher().execute("pace", traffic.rate(), traffic.rate() * warmUpS / 3);
    } else if (traffic.border()) {
      Sample first = flood(0, Math.min(warmUpS, BusWorkload.FIRST_SECONDS));
      if (warmUpS >= BusWorkload.FIRST_SECONDS) {
        firstRate = OptionalDouble.of(first.rate());
        var unused = flood(0, warmUpS - BusWorkload.FIRST_SECONDS);
      }
    }
  }

  @Override
  public void round(BenchTrial.Round round, Figures figures) {
    if (workload.kind() == BusWorkload.Kind.THROUGHPUT) {
      measured =
          measured.plus(1, flood(traffic.border() ? Turns.SETTLING_S : warmUpS, round.seconds()));
    } else {
      Sample first = sample();
      published = publisher().execute("pace", traffic.rate(), traffic.rate() * round.seconds());
      measured = measured.plus(1, sample().plus(-1, first));
    }
  }

  /** Floods for two periods, and returns the change in the second. */
  private Sample flood(int unmeasuredS, int seconds) {
    int awaiting = traffic.awaiting();
    progress.resume();
    publisher().send(awaiting == 0 ? "flood" : "flood-and-wait " + awaiting);
    await(unmeasuredS);
    Sample first = sample();
    if (observer.isSet()) {
      observedPercent = ObserverSwitch.measure(progress::slowest, seconds);
    } else {
      await(seconds);
    }
    Sample change = sample().plus(-1, first);
    progress.stop();
    published = publisher().receive();
    return change;
  }

  /**
   * Fails unless every subscriber has received every event once and in order, on the intended path.
   */
  @Override
  public void finish(Figures figures) {
    long total = published.path("events").asLong();
    List<JsonNode> reports =
        subscribers().stream().map(each -> each.execute("report", total)).toList();
    DeliveryFaults faults = DeliveryFaults.sum(reports.stream().map(DeliveryFaults::from));
    Map<String, Object> notes = new LinkedHashMap<>(faults.byName());
    if (!faults.equals(DeliveryFaults.NONE)) {
      notes.put("published", total);
      table.setNotes(workload, system, notes);
      throw new CommandException(
          ExitCode.FAILED,
          String.format(Locale.ROOT, "%s of %,d published", faults.describe(), total));
    }
    long events = measured.position;
    BenchTrial.require(
        !published.path("stalled").asBoolean() && events > 0,
        "a subscriber stalled, and handled its events only later");
    if (traffic.border()) {
      int leastBytes =
          options.content() == EventContent.RANDOM ? workload.bytes() - Payload.MIN_BYTES : 1;
      sites.requireCrossed(published, total * leastBytes);
    }
    if (workload.kind() == BusWorkload.Kind.THROUGHPUT) {
      figures.put(Metric.RATE, measured.rate());
    } else {
      addLatencies(reports, figures);
    }
    firstRate.ifPresent(rate -> figures.put(BusWorkload.FIRST_RATE, rate));
    figures.putCpu(Metric.CPU, measured.cpuSeconds, events);
    if (traffic.roundTripMs() > 0) {
      BenchTrial.require(measured.proxyBytes >= events, "the events have bypassed the proxy");
      figures.put(BusWorkload.PROXY_BYTES, (double) measured.proxyBytes / events);
    }
    if (observer.isSet()) {
      figures.put(ObserverOption.PERCENT, observedPercent);
    }
    if (system.equals(ResultTable.KAIKU)) {
      notes.put("nativeSignatures", published.path("nativeSignatures").asBoolean());
    }
    table.setNotes(workload, system, notes);
  }

  /** Adds the latencies of the slowest subscriber. */
  private void addLatencies(List<JsonNode> reports, Figures figures) {
    double delayMicros = traffic.border() ? link.delayNanos() / 1e3 : 0;
    for (JsonNode report : reports) {
      var micros = SampleSeries.microsOf(report);
      figures.putHighest(Metric.P50, micros.percentile(50) - delayMicros);
      figures.putHighest(Metric.P99, micros.percentile(99) - delayMicros);
    }
  }

  private Sample sample() {
    var cpuSeconds = new LinkedHashMap<Metric, Double>();
    cpuSeconds.put(BusWorkload.SENDER_CPU, publisher().cpuSeconds());
    if (traffic.border() || !brokers.isEmpty()) {
      cpuSeconds.put(
          BusWorkload.BORDERS_CPU,
          sites.cpuSeconds()
              + brokers.stream().mapToDouble(broker -> broker.child().cpuSeconds()).sum());
    }
    cpuSeconds.put(BusWorkload.RECEIVERS_CPU, WorkerProcess.cpuSecondsOf(subscribers()));
    return new Sample(System.nanoTime(), progress.slowest(), link.bytes().sum(), cpuSeconds);
  }

  /** Waits for a time, and fails early if a worker exits. */
  private void await(int seconds) {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    for (long now = System.nanoTime(); now - endNanos < 0; now = System.nanoTime()) {
      LockSupport.parkNanos(Math.min(endNanos - now, TimeUnit.SECONDS.toNanos(1)));
      workers.forEach(WorkerProcess::requireAlive);
    }
  }

  private WorkerProcess publisher() {
    return workers.getFirst();
  }

  private List<WorkerProcess> subscribers() {
    return workers.subList(1, workers.size());
  }
}
