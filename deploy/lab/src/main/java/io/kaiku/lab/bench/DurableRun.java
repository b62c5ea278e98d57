package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.durable.AcknowledgedLoad;
import io.kaiku.lab.bench.durable.DurableWorker;
import io.kaiku.lab.bench.durable.RivalCluster;
import io.kaiku.lab.bench.durable.Setup;
import io.kaiku.lab.bench.durable.TopicSet;
import io.kaiku.lab.bench.process.FileTrees;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Measures one {@link Setup} on an empty store, with processes that it starts and stops. */
final class DurableRun implements AutoCloseable {
  private static final int EVENTS_PER_MIB = (1 << 20) / AcknowledgedLoad.EVENT_BYTES;

  /** The heap of a subscriber. */
  private static final List<String> SMALL_HEAP = List.of("-Xmx256m");

  /**
   * The rate of the warm-up for latency. At the measured rate, the JIT compiler would need minutes.
   */
  private static final int WARM_UP_RATE = 5_000;

  /** A store is filled in steps, because a worker's response has a timeout. */
  private static final int FILL_STEP_S = 60;

  private static final int WOKEN_CONSUMERS = 10;

  private final Setup setup;
  private final DurableOptions options;
  private final int warmUpS;
  private final TlsCredentials credentials;
  private final Path directory;
  private final RivalCluster rivals = new RivalCluster();
  private final List<WorkerProcess> keepers = new ArrayList<>();
  private final List<WorkerProcess> consumers = new ArrayList<>();
  private final TopicSet topics;
  private final int roundTripMs;

  /** The data centre of the clients. */
  private final String site;

  /** Null for a rival. */
  private final @Nullable KeeperLayout layout;

  private final Map<Metric, Double> figures = new LinkedHashMap<>();
  private @Nullable WorkerProcess publisher;
  private long published;
  private long verified;

  private DurableRun(
      Setup setup,
      DurableWorkload first,
      DurableOptions options,
      int warmUpS,
      TlsCredentials credentials)
      throws IOException {
    this.setup = setup;
    this.options = options;
    this.warmUpS = warmUpS;
    this.credentials = credentials;
    this.directory = Files.createTempDirectory(credentials.directory(), "run");
    this.topics = options.topicsOf(first);
    this.roundTripMs = options.roundTripMsOf(first);
    this.site = first == DurableWorkload.OTHER_SITE ? KeeperLayout.ELSEWHERE : KeeperLayout.HOME;
    this.layout =
        setup.system().isKaiku()
            ? new KeeperLayout(setup, first.hasSites(), roundTripMs, directory)
            : null;
  }

  /**
   * Runs workloads one after another on the same topics, reads all events back, and deletes them.
   *
   * @param credentials in the directory for the stores
   * @throws CommandException if the run fails, or an event is missed, duplicated or reordered
   */
  static Map<Metric, Double> measure(
      Setup setup,
      Set<DurableWorkload> workloads,
      DurableOptions options,
      int warmUpS,
      TlsCredentials credentials)
      throws IOException {
    try (var run =
        new DurableRun(setup, workloads.iterator().next(), options, warmUpS, credentials)) {
      run.start(workloads);
      for (DurableWorkload workload : workloads) {
        switch (workload) {
          case CATCH_UP -> run.catchUp();
          case THROUGHPUT -> run.throughput();
          case LATENCY -> run.latency();
          case CONCURRENT -> run.concurrent();
          case RESTART -> run.restart();
          case LEADER_SITE ->
              run.roundTrips(DurableWorkload.LEADER_TRIPS, DurableWorkload.LEADER_QUIET_TRIPS);
          case OTHER_SITE ->
              run.roundTrips(DurableWorkload.OTHER_TRIPS, DurableWorkload.OTHER_QUIET_TRIPS);
          case IDLE -> run.idle();
          case IDLE_CONSUMERS -> run.idleConsumers();
        }
      }
      if (run.verified < run.published) {
        try (WorkerProcess subscriber = run.startClient("verifier", SMALL_HEAP)) {
          subscriber.execute("subscribe 0");
          run.read(subscriber, run.published);
        }
      }
      run.requireProxied(run.publisher());
      return run.figures;
    }
  }

  /** Starts the servers and a publisher, for workloads that have a class of their own. */
  static DurableRun start(Setup setup, DurableOptions options, TlsCredentials credentials)
      throws IOException {
    var run = new DurableRun(setup, DurableWorkload.THROUGHPUT, options, 0, credentials);
    try {
      run.start(Set.of());
      return run;
    } catch (IOException | RuntimeException e) {
      run.close();
      throw e;
    }
  }

  private void start(Set<DurableWorkload> workloads) throws IOException {
    if (layout == null) {
      rivals.start(setup, credentials, directory, WorkerProcess.plainJava());
    } else {
      startKeepers(layout.dataCentres());
    }
    publisher = startClient("publisher", List.of());
    publisher.execute("create " + options.windowMiB * EVENTS_PER_MIB);
    if (workloads.contains(DurableWorkload.CONCURRENT)) {
      publisher.execute("use-keys");
    }
    if (!workloads.contains(DurableWorkload.IDLE_CONSUMERS)) {
      openTopics(topics.count());
    }
  }

  private void openTopics(int count) {
    published = publisher().execute("open " + count).path("events").asLong();
  }

  /** A client can learn a keeper's own address, and a direct connection would have no delay. */
  private void requireProxied(WorkerProcess client) {
    if (roundTripMs > 0 && client.execute("bypasses").path("count").asLong() > 0) {
      throw new CommandException(
          ExitCode.FAILED, "a client has connected to a keeper without the delaying proxy");
    }
  }

  private void startKeepers(List<String> dataCentres) throws IOException {
    while (keepers.size() < setup.copies()) {
      keepers.add(startKeeper(keepers.size()));
    }
    if (setup.copies() > 1) {
      keepers.getFirst().execute("found " + String.join(" ", dataCentres));
    }
    keepers.getFirst().execute("declare");
  }

  private WorkerProcess startKeeper(int index) throws IOException {
    Objects.requireNonNull(layout);
    return startWorker(
        "keeper" + (index + 1),
        options.keeperJvm(),
        layout.addressesForKeepers(),
        layout.keeperSettings(index, topics),
        layout.keyOf(index).toString());
  }

  WorkerProcess startClient(String role, List<String> jvmOptions) throws IOException {
    return layout == null
        ? startWorker(role, jvmOptions, rivals.addresses())
        : startWorker(role, jvmOptions, layout.addressesFrom(site), layout.clientSettings(site));
  }

  private WorkerProcess startWorker(
      String role, List<String> jvmOptions, List<String> servers, String... arguments)
      throws IOException {
    String name = setup.label() + "-" + setup.copies() + "-" + role;
    var command = new ArrayList<>(WorkerProcess.plainJava());
    command.addAll(jvmOptions);
    options.jvmOptions.forEach(option -> command.add(option.replace("{name}", name)));
    command.addAll(
        List.of(
            "-cp",
            WorkerClassPath.withRival(WorkerClassPath.kaiku(false), setup.system().label()),
            DurableWorker.class.getName(),
            setup.system().name(),
            Boolean.toString(setup.syncs()),
            String.join(",", servers),
            credentials.directory().toString(),
            Integer.toString(topics.count()),
            Integer.toString(topics.deduplicationS())));
    return WorkerProcess.start(command, List.of(arguments));
  }

  /**
   * Times a new subscriber from the first event to the end of the backlog. It then reads the rest.
   */
  private void catchUp() throws IOException {
    long backlog = (long) options.backlogMiB * EVENTS_PER_MIB;
    publishUpTo(backlog);
    try (WorkerProcess subscriber = startClient("subscriber", SMALL_HEAP)) {
      double cpuBefore = cpuSeconds() + subscriber.cpuSeconds();
      subscriber.execute("subscribe " + backlog);
      read(subscriber, 1);
      publisher().execute("pace " + DurableWorkload.LIVE_RATE);
      long nanos = read(subscriber, backlog).path("nanos").asLong();
      double cpu = cpuSeconds() + subscriber.cpuSeconds() - cpuBefore;
      figures.put(DurableWorkload.CATCH_UP_RATE, options.backlogMiB * 1e9 / (double) nanos);
      figures.put(DurableWorkload.CATCH_UP_CPU, cpu * 1e6 / (double) backlog);
      figures.put(DurableWorkload.CATCH_UP_P99, stopPacing().percentile(99));
      read(subscriber, published);
      requireProxied(subscriber);
    }
  }

  /** Times a new subscriber with a concurrent handler, on a backlog that has many keys. */
  private void concurrent() throws IOException {
    long backlog = (long) options.backlogMiB * EVENTS_PER_MIB;
    if (options.handlerMs > 0) {
      backlog =
          Math.min(backlog, options.seconds * 1_000L * options.concurrency / options.handlerMs);
    }
    publishUpTo(backlog);
    try (WorkerProcess subscriber = startClient("subscriber", SMALL_HEAP)) {
      double cpuBefore = cpuSeconds() + subscriber.cpuSeconds();
      subscriber.execute("subscribe-by-key " + options.concurrency + ' ' + options.handlerMs);
      long nanos = read(subscriber, backlog).path("nanos").asLong();
      double cpu = cpuSeconds() + subscriber.cpuSeconds() - cpuBefore;
      figures.put(DurableWorkload.CONCURRENT_RATE, (double) backlog * 1e9 / (double) nanos);
      figures.put(DurableWorkload.CONCURRENT_CPU, cpu * 1e6 / (double) backlog);
      requireProxied(subscriber);
    }
  }

  /** A keeper that falls behind lowers the figure, although acknowledgements do not wait for it. */
  private void throughput() throws IOException {
    flood(room() / 3, warmUpS);
    long publishedBefore = published;
    long storedBefore = storedByAll();
    double cpuBefore = cpuSeconds();
    long nanos = flood(room() / 2, options.seconds);
    double events = (double) Math.min(published - publishedBefore, storedByAll() - storedBefore);
    figures.put(BusWorkload.RATE, events * 1e9 / (double) nanos);
    figures.put(DurableWorkload.RATE_CPU, (cpuSeconds() - cpuBefore) * 1e6 / events);
  }

  private long storedByAll() {
    return publisher().execute("stored").path("events").asLong();
  }

  private void latency() {
    var unusedFast = pace(WARM_UP_RATE, warmUpS * 1_000L * 2 / 3);
    var unusedSlow = pace(DurableWorkload.LIVE_RATE, warmUpS * 1_000L / 3);
    long publishedBefore = published;
    double cpuBefore = cpuSeconds();
    SampleSeries micros = pace(DurableWorkload.LIVE_RATE, options.seconds * 1_000L);
    figures.put(
        DurableWorkload.LATENCY_CPU,
        (cpuSeconds() - cpuBefore) * 1e6 / (double) (published - publishedBefore));
    figures.put(BusWorkload.P50, micros.percentile(50));
    figures.put(BusWorkload.P99, micros.percentile(99));
  }

  /** Measures the median acknowledgement under load, and of events that do not overlap. */
  private void roundTrips(Metric loaded, Metric quiet) {
    var unused = pace(DurableWorkload.LIVE_RATE, warmUpS * 1_000L);
    figures.put(loaded, medianRoundTrips(DurableWorkload.LIVE_RATE));
    figures.put(quiet, medianRoundTrips(Math.max(1, 1_000 / (4 * roundTripMs))));
  }

  private double medianRoundTrips(int rate) {
    double trips = pace(rate, options.seconds * 1_000L).percentile(50) / 1e3 / roundTripMs;
    if (trips < 1) {
      throw new CommandException(
          ExitCode.FAILED, "the keepers have connected without the delaying proxies");
    }
    return trips;
  }

  /**
   * Takes the highest cost of any keeper. Each topic has one event, and its publisher stays
   * connected.
   */
  private void idle() {
    pause(warmUpS * 1_000L);
    double[] cpuBefore = keepers.stream().mapToDouble(WorkerProcess::cpuSeconds).toArray();
    double[] sentBefore = keepers.stream().mapToDouble(DurableRun::bytesSent).toArray();
    pause(options.seconds * 1_000L);
    for (int i = 0; i < keepers.size(); i++) {
      double cpu = keepers.get(i).cpuSeconds() - cpuBefore[i];
      double sent = bytesSent(keepers.get(i)) - sentBefore[i];
      figures.merge(DurableWorkload.IDLE_CPU, 100 * cpu / options.seconds, Math::max);
      figures.merge(DurableWorkload.IDLE_TRAFFIC, sent / options.seconds, Math::max);
    }
    figures.put(DurableWorkload.IDLE_HEAP, retainedMiB());
  }

  /** Each topic has one consumer, and some in each process must then handle an event. */
  private void idleConsumers() throws IOException {

    for (int index = 0; index < DurableWorkload.CONSUMER_PROCESSES; index++) {
      consumers.add(startClient("consumer" + (index + 1), SMALL_HEAP));
      consumers
          .getLast()
          .execute("subscribe-share " + index + ' ' + DurableWorkload.CONSUMER_PROCESSES);
    }
    pause(warmUpS * 1_000L);
    double keepersBefore = cpuSecondsOf(keepers);
    double consumersBefore = cpuSecondsOf(consumers);
    pause(options.seconds * 1_000L);
    double keeperCores = (cpuSecondsOf(keepers) - keepersBefore) / options.seconds;
    figures.put(
        DurableWorkload.CONSUMER_CORES,
        keeperCores + (cpuSecondsOf(consumers) - consumersBefore) / options.seconds);
    figures.put(DurableWorkload.CONSUMER_KEEPER_CORES, keeperCores);
    openTopics(WOKEN_CONSUMERS * consumers.size());
    consumers.forEach(consumer -> read(consumer, WOKEN_CONSUMERS));
    verified = published;
  }

  private static double cpuSecondsOf(List<WorkerProcess> processes) {
    return processes.stream().mapToDouble(WorkerProcess::cpuSeconds).sum();
  }

  private static double bytesSent(WorkerProcess keeper) {
    return keeper.execute("sent").path("bytes").asDouble();
  }

  /** Times a lone keeper from SIGKILL until it has acknowledged the publisher's next event. */
  private void restart() throws IOException {
    long events = (long) options.storeMiB * EVENTS_PER_MIB;
    publishUpTo(events / 10);
    figures.put(DurableWorkload.HEAP_AT_TENTH, retainedMiB());
    publishUpTo(events);
    figures.put(DurableWorkload.HEAP, retainedMiB());
    long startNanos = System.nanoTime();
    restartKeeper(0);
    publishUpTo(events + 1);
    figures.put(DurableWorkload.RESTART_TIME, (double) (System.nanoTime() - startNanos) / 1e6);
  }

  void restartKeeper(int index) throws IOException {
    try (WorkerProcess killed = keepers.get(index)) {
      killed.kill();
    }
    keepers.set(index, startKeeper(index));
  }

  int indexOfKeeper(String peerId) {
    List<String> addresses = Objects.requireNonNull(layout).addressesForKeepers();
    return IntStream.range(0, addresses.size())
        .filter(index -> addresses.get(index).endsWith(peerId))
        .findFirst()
        .orElseThrow();
  }

  long bytesOfKeeper(int index) {
    return sizeOf(directory.resolve("keeper" + index).toFile());
  }

  /** Unlike a walk, it passes over the files that a running keeper deletes. */
  private static long sizeOf(File file) {
    File[] children = file.listFiles();
    return children == null
        ? file.length()
        : Stream.of(children).mapToLong(DurableRun::sizeOf).sum();
  }

  double retainedMiB() {
    return keepers.stream()
            .mapToDouble(keeper -> keeper.execute("heap").path("bytes").asDouble())
            .max()
            .orElseThrow()
        / (1 << 20);
  }

  /** Returns the number of events that fit into four fifths of the disk's free space. */
  private long room() throws IOException {
    return Files.getFileStore(directory).getUsableSpace()
        * 4
        / 5
        / setup.copies()
        / AcknowledgedLoad.EVENT_BYTES;
  }

  private void publishUpTo(long events) throws IOException {
    if (events - published > room()) {
      throw new CommandException(
          ExitCode.FAILED,
          "the disk has too little free space; use another --directory, or a smaller --backlog-mib"
              + " or --store-mib");
    }
    while (published < events) {
      flood(events - published, FILL_STEP_S);
    }
  }

  /** Publishes at full speed, and returns the nanoseconds until the last acknowledgement. */
  private long flood(long maxEvents, int maxSeconds) {
    JsonNode result = publisher().execute("flood " + maxEvents + ' ' + maxSeconds);
    published = result.path("events").asLong();
    return result.path("nanos").asLong();
  }

  SampleSeries pace(int rate, long millis) {
    publisher().execute("pace " + rate);
    pause(millis);
    return stopPacing();
  }

  private static void pause(long millis) {
    long endNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    for (long now = System.nanoTime(); now - endNanos < 0; now = System.nanoTime()) {
      LockSupport.parkNanos(endNanos - now);
    }
  }

  /** Returns the latencies of the paced events in microseconds. */
  SampleSeries stopPacing() {
    JsonNode result = publisher().execute("stop");
    published = result.path("events").asLong();
    return new SampleSeries(
        result.path("eachNanos").valueStream().map(nanos -> nanos.asDouble() / 1e3).toList());
  }

  /** Waits until a subscriber has handled a number of events, each once and in order. */
  private JsonNode read(WorkerProcess subscriber, long events) {
    JsonNode report = subscriber.execute("read " + events);
    DeliveryFaults faults = DeliveryFaults.from(report);
    if (!faults.equals(DeliveryFaults.NONE)) {
      throw new CommandException(
          ExitCode.FAILED,
          "of " + events + " acknowledged events, the subscriber found " + faults.describe());
    }
    verified = events;
    return report;
  }

  private double cpuSeconds() {
    return publisher().cpuSeconds() + rivals.cpuSeconds() + cpuSecondsOf(keepers);
  }

  WorkerProcess publisher() {
    return Objects.requireNonNull(publisher);
  }

  @Override
  public void close() throws IOException {
    if (publisher != null) {
      publisher.close();
    }
    consumers.forEach(WorkerProcess::close);
    keepers.forEach(WorkerProcess::close);
    rivals.close();
    FileTrees.delete(directory);
  }
}
