package io.kaiku.lab.bench.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.store.AcknowledgedLoad;
import io.kaiku.lab.bench.store.Setup;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Runs workloads one after another on the same topics, and reads all events back. It fails if an
 * event is missed, duplicated or reordered.
 */
final class DurableRun extends StoreRun {
  private static final String SUBSCRIBER_HEAP = "-Xmx256m";

  /**
   * The rate of the warm-up for latency. At the measured rate, the JIT compiler would need minutes.
   */
  private static final int WARM_UP_RATE = 5_000;

  /** A store is filled in steps, because a worker's response has a timeout. */
  private static final int FILL_STEP_S = 60;

  private static final int WOKEN_CONSUMERS = 10;

  private final Set<DurableWorkload> workloads;
  private final DurableOptions options;
  private final int seconds;
  private final int warmUpS;
  private long verified;

  DurableRun(
      Setup setup,
      Set<DurableWorkload> workloads,
      DurableOptions options,
      int warmUpS,
      TlsCredentials credentials)
      throws IOException {
    super(setup, options.settingsOf(workloads.iterator().next()), credentials);
    this.workloads = workloads;
    this.options = options;
    this.seconds = options.seconds.get();
    this.warmUpS = warmUpS;
  }

  @Override
  public void round(BenchTrial.Round round, Figures figures) throws IOException {
    start();
    if (workloads.contains(DurableWorkload.CONCURRENT)) {
      publisher().execute("use-keys");
    }
    if (!workloads.contains(DurableWorkload.IDLE_CONSUMERS)) {
      publish("open", settings.topics().count());
    }
    for (DurableWorkload workload : workloads) {
      switch (workload) {
        case THROUGHPUT -> throughput(figures);
        case LATENCY -> latency(figures);
        case CATCH_UP -> catchUp(figures);
        case CONCURRENT -> concurrent(figures);
        case RESTART -> restart(figures);
        case LEADER_SITE ->
            roundTrips(DurableWorkload.LEADER_TRIPS, DurableWorkload.LEADER_QUIET_TRIPS, figures);
        case OTHER_SITE ->
            roundTrips(DurableWorkload.OTHER_TRIPS, DurableWorkload.OTHER_QUIET_TRIPS, figures);
        case IDLE -> idle(figures);
        case IDLE_CONSUMERS -> idleConsumers(figures);
      }
    }
    if (verified < published) {
      try (WorkerProcess subscriber = startClient("verifier", SUBSCRIBER_HEAP)) {
        subscriber.execute("subscribe 0");
        read(subscriber, published);
      }
    }
    requireProxied(publisher());
  }

  /** A client can learn a keeper's own address, and a direct connection would have no delay. */
  private void requireProxied(WorkerProcess client) {
    BenchTrial.require(
        settings.roundTripMs() == 0 || client.execute("bypasses").path("count").asLong() == 0,
        "a client has connected to a keeper without the delaying proxy");
  }

  /** A keeper that falls behind lowers the figure, although acknowledgements do not wait for it. */
  private void throughput(Figures figures) throws IOException {
    publish("flood", room() / 3, warmUpS);
    long publishedBefore = published;
    long storedBefore = storedByAll();
    double cpuBefore = cpuSeconds();
    double nanos = publish("flood", room() / 2, seconds).path("nanos").asDouble();
    double events = (double) Math.min(published - publishedBefore, storedByAll() - storedBefore);
    figures.put(Metric.RATE, events * 1e9 / nanos);
    figures.put(Metric.CPU, (cpuSeconds() - cpuBefore) * 1e6 / events);
  }

  private long storedByAll() {
    return publisher().execute("stored").path("events").asLong();
  }

  private void latency(Figures figures) {
    var unusedFast = pace(WARM_UP_RATE, warmUpS * 1_000L * 2 / 3);
    var unusedSlow = pace(DurableWorkload.LIVE_RATE, warmUpS * 1_000L / 3);
    long publishedBefore = published;
    double cpuBefore = cpuSeconds();
    SampleSeries micros = pace(DurableWorkload.LIVE_RATE, seconds * 1_000L);
    figures.put(
        DurableWorkload.LATENCY_CPU,
        (cpuSeconds() - cpuBefore) * 1e6 / (double) (published - publishedBefore));
    figures.put(Metric.P50, micros.percentile(50)).put(Metric.P99, micros.percentile(99));
  }

  /**
   * Times a new subscriber from the first event to the end of the backlog. It then reads the rest.
   */
  private void catchUp(Figures figures) throws IOException {
    long backlog = (long) options.backlogMiB.get() * EVENTS_PER_MIB;
    publishUpTo(backlog);
    try (WorkerProcess subscriber = startClient("subscriber", SUBSCRIBER_HEAP)) {
      double cpuBefore = cpuSeconds() + subscriber.cpuSeconds();
      subscriber.execute("subscribe", backlog);
      read(subscriber, 1);
      publisher().execute("pace", DurableWorkload.LIVE_RATE);
      double nanos = read(subscriber, backlog);
      double cpu = cpuSeconds() + subscriber.cpuSeconds() - cpuBefore;
      figures.put(DurableWorkload.CATCH_UP_RATE, options.backlogMiB.get() * 1e9 / nanos);
      figures.put(DurableWorkload.CATCH_UP_CPU, cpu * 1e6 / (double) backlog);
      figures.put(DurableWorkload.CATCH_UP_P99, stopPacing().percentile(99));
      read(subscriber, published);
      requireProxied(subscriber);
    }
  }

  /** Times a new subscriber with a concurrent handler, on a backlog that has many keys. */
  private void concurrent(Figures figures) throws IOException {
    int handlerMs = options.handlerMs.get();
    long backlog = (long) options.backlogMiB.get() * EVENTS_PER_MIB;
    if (handlerMs > 0) {
      backlog = Math.min(backlog, seconds * 1_000L * options.concurrency.get() / handlerMs);
    }
    publishUpTo(backlog);
    try (WorkerProcess subscriber = startClient("subscriber", SUBSCRIBER_HEAP)) {
      double cpuBefore = cpuSeconds() + subscriber.cpuSeconds();
      subscriber.execute("subscribe-by-key", handlerMs, options.concurrency.get());
      double nanos = read(subscriber, backlog);
      double cpu = cpuSeconds() + subscriber.cpuSeconds() - cpuBefore;
      figures.put(DurableWorkload.CONCURRENT_RATE, (double) backlog * 1e9 / nanos);
      figures.put(DurableWorkload.CONCURRENT_CPU, cpu * 1e6 / (double) backlog);
      requireProxied(subscriber);
    }
  }

  /** Times a lone keeper from SIGKILL until it has acknowledged the publisher's next event. */
  private void restart(Figures figures) throws IOException {
    long events = (long) options.storeMiB.get() * EVENTS_PER_MIB;
    publishUpTo(events / 10);
    figures.put(DurableWorkload.HEAP_AT_TENTH, retainedMiB());
    publishUpTo(events);
    figures.put(DurableWorkload.HEAP, retainedMiB());
    long startNanos = System.nanoTime();
    restartKeeper(0);
    publishUpTo(events + 1);
    figures.put(DurableWorkload.RESTART_TIME, (double) (System.nanoTime() - startNanos) / 1e6);
  }

  /** Measures the median acknowledgement under load, and of events that do not overlap. */
  private void roundTrips(Metric loaded, Metric quiet, Figures figures) {
    var unused = pace(DurableWorkload.LIVE_RATE, warmUpS * 1_000L);
    figures.put(loaded, medianRoundTrips(DurableWorkload.LIVE_RATE));
    figures.put(quiet, medianRoundTrips(Math.max(1, 1_000 / (4 * settings.roundTripMs()))));
  }

  private double medianRoundTrips(int rate) {
    double trips = pace(rate, seconds * 1_000L).percentile(50) / 1e3 / settings.roundTripMs();
    BenchTrial.require(trips >= 1, "the keepers have connected without the delaying proxies");
    return trips;
  }

  /**
   * Takes the highest cost of any keeper. Each topic has one event, and its publisher stays
   * connected.
   */
  private void idle(Figures figures) {
    Parking.forMillis(warmUpS * 1_000L);
    double[] cpuBefore = keepers.stream().mapToDouble(WorkerProcess::cpuSeconds).toArray();
    double[] sentBefore = keepers.stream().mapToDouble(DurableRun::bytesSent).toArray();
    Parking.forMillis(seconds * 1_000L);
    for (int i = 0; i < keepers.size(); i++) {
      figures.putHighest(
          DurableWorkload.IDLE_CPU, 100 * (keepers.get(i).cpuSeconds() - cpuBefore[i]) / seconds);
      figures.putHighest(
          DurableWorkload.IDLE_TRAFFIC, (bytesSent(keepers.get(i)) - sentBefore[i]) / seconds);
    }
    figures.put(DurableWorkload.IDLE_HEAP, retainedMiB());
  }

  private static double bytesSent(WorkerProcess keeper) {
    return keeper.execute("sent").path("bytes").asDouble();
  }

  /** Each topic has one consumer, and some in each process must then handle an event. */
  private void idleConsumers(Figures figures) throws IOException {
    List<WorkerProcess> consumers = new ArrayList<>();
    for (int index = 0; index < DurableWorkload.CONSUMER_PROCESSES; index++) {
      consumers.add(startClient("consumer" + (index + 1), SUBSCRIBER_HEAP));
      consumers.getLast().execute("subscribe-share", index, DurableWorkload.CONSUMER_PROCESSES);
    }
    Parking.forMillis(warmUpS * 1_000L);
    double keepersBefore = WorkerProcess.cpuSecondsOf(keepers);
    double consumersBefore = WorkerProcess.cpuSecondsOf(consumers);
    Parking.forMillis(seconds * 1_000L);
    double keeperCores = (WorkerProcess.cpuSecondsOf(keepers) - keepersBefore) / seconds;
    double consumerCores = (WorkerProcess.cpuSecondsOf(consumers) - consumersBefore) / seconds;
    figures.put(DurableWorkload.CONSUMER_CORES, keeperCores + consumerCores);
    figures.put(DurableWorkload.CONSUMER_KEEPER_CORES, keeperCores);
    publish("open", WOKEN_CONSUMERS * consumers.size());
    consumers.forEach(consumer -> read(consumer, WOKEN_CONSUMERS));
    verified = published;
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
    BenchTrial.require(
        events - published <= room(),
        "the disk has too little free space; use another --directory, or a smaller --backlog-mib or"
            + " --store-mib");
    while (published < events) {
      publish("flood", events - published, FILL_STEP_S);
    }
  }

  /**
   * Waits until a subscriber has handled a number of events, each once and in order. Returns the
   * nanoseconds that it has timed.
   */
  private double read(WorkerProcess subscriber, long events) {
    JsonNode report = subscriber.execute("read", events);
    DeliveryFaults faults = DeliveryFaults.from(report);
    BenchTrial.require(
        faults.equals(DeliveryFaults.NONE),
        "of " + events + " acknowledged events, the subscriber found " + faults.describe());
    verified = events;
    return report.path("nanos").asDouble();
  }
}
