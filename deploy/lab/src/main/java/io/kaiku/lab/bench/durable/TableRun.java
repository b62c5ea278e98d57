package io.kaiku.lab.bench.durable;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.Parking;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.store.Setup;
import io.kaiku.simkit.LinearizabilityChecker;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The workloads of {@code kaiku bench table}. */
final class TableRun extends StoreRun {
  static final Metric WRITES = Metric.rate("writesPerSecond", "writes/s");
  static final Metric LOAD = Metric.cost("viewLoadMillis", "ms to load a view");
  static final Metric CHANGE = Metric.cost("changeP50Micros", "p50 µs of a change");
  static final Metric GET = Metric.cost("getP50Micros", "p50 µs of get");

  private static final Metric FILL_TIME = Metric.cost("fillSeconds", "s for 11 writes a key");
  private static final Metric PEAK_DISK = Metric.cost("peakDiskRatio", "disk / values, peak");
  private static final Metric DISK = Metric.cost("diskRatio", "disk / values, end");
  private static final Metric PAUSE = Metric.cost("pauseMillis", "ms, other topic, max");
  private static final Metric HEAP = Metric.cost("heapMiB", "heap MiB");
  private static final Metric CHECKED = Metric.rate("checkedOperations", "linearizable operations");
  private static final Metric SUM = Metric.rate("counter", "counter");

  private static final int VALUE_BYTES = 200;
  private static final int WRITES_PER_KEY = 11;
  private static final int DISK_SAMPLES_PER_PASS = 5;
  private static final int CONTENDERS = 8;
  private static final int ADDITIONS = 1_000;
  private static final int POLL_MS = 200;
  private static final int STALL_S = 120;

  private final long keys;
  private final int warmUpS;

  TableRun(Setup setup, Settings settings, TlsCredentials credentials, long keys, int warmUpS)
      throws IOException {
    super(setup, settings, credentials);
    this.keys = keys;
    this.warmUpS = warmUpS;
  }

  @Override
  public void round(BenchTrial.Round round, Figures figures) throws IOException {
    start();
    publish("open", 1);
    switch (round.workload().title()) {
      case "speed" -> speed(round.seconds(), figures);
      case "scale" -> scale(figures);
      default -> contention(figures);
    }
  }

  /** Adds the figures that have a rival. */
  private void speed(int seconds, Figures figures) throws IOException {
    var unused = write(keys, warmUpS);
    JsonNode flood = write(0, seconds);
    figures.put(WRITES, flood.path("writes").asDouble() * 1e9 / flood.path("nanos").asDouble());
    figures.put(LOAD, load());
    figures.put(GET, median("table get " + keys, seconds));
    figures.put(CHANGE, median("table change", seconds));
  }

  private JsonNode write(long minTotal, int minSeconds) {
    return publisher().execute("table write", keys, minTotal, minSeconds);
  }

  /** Times a new process, as in a deployment. */
  private double load() throws IOException {
    try (WorkerProcess reader = startClient("reader", "-Xmx" + (256 + keys / 500) + "m")) {
      reader.execute("table");
      JsonNode result = reader.execute("table load");
      BenchTrial.require(
          result.path("keys").asLong() == keys,
          "a view has " + result.path("keys") + " of " + keys + " keys");
      return result.path("nanos").asDouble() / 1e6;
    }
  }

  private double median(String command, int seconds) {
    publisher().execute(command, warmUpS / 2);
    return SampleSeries.microsOf(publisher().execute(command, seconds / 2)).percentile(50);
  }

  /** Writes each key eleven times beside another topic's events, and then kills a keeper. */
  private void scale(Figures figures) throws IOException {
    // The first events of a cold JVM would count as a pause.
    var unusedWarmUp = pace(DurableWorkload.LIVE_RATE, 5_000);
    publisher().execute("pace " + DurableWorkload.LIVE_RATE / 10);
    double nanos = 0;
    for (int step = 1; step <= WRITES_PER_KEY * DISK_SAMPLES_PER_PASS; step++) {
      nanos += write(keys * step / DISK_SAMPLES_PER_PASS, 0).path("nanos").asDouble();
      figures.putHighest(PEAK_DISK, diskRatio());
    }
    figures.put(FILL_TIME, nanos / 1e9);
    figures.put(PAUSE, stopPacing().percentile(100) / 1e3);
    figures.put(DISK, diskRatio());
    figures.put(HEAP, retainedMiB());
    long startNanos = System.nanoTime();
    restartKeeper(0);
    publisher().execute("table get " + keys + " 0");
    figures.put(DurableWorkload.RESTART_TIME, (double) (System.nanoTime() - startNanos) / 1e6);
    figures.put(LOAD, load());
  }

  private double diskRatio() {
    return (double) sizeOf(directory.resolve("keeper0").toFile()) / (double) (keys * VALUE_BYTES);
  }

  /** Unlike a walk, it passes over the files that a running keeper deletes. */
  private static long sizeOf(File file) {
    File[] children = file.listFiles();
    return children == null ? file.length() : Stream.of(children).mapToLong(TableRun::sizeOf).sum();
  }

  /** Kills the leader twice while eight processes add to a counter, and checks their history. */
  private void contention(Figures figures) throws IOException {
    List<WorkerProcess> contenders = new ArrayList<>();
    while (contenders.size() < CONTENDERS) {
      contenders.add(
          startClient(
              "contender" + (contenders.size() + 1), "-Xmx128m", "-XX:TieredStopAtLevel=1"));
    }
    contenders.forEach(contender -> contender.execute("contend", ADDITIONS));
    for (int third = 1; third <= 2; third++) {
      restartKeeper(leaderAt(CONTENDERS * ADDITIONS * third / 3));
    }
    var checker = new LinearizabilityChecker();
    for (WorkerProcess contender : contenders) {
      contender.execute("history").path("operations").forEach(one -> add(one, checker));
    }
    long sum = counter();
    BenchTrial.require(sum == CONTENDERS * ADDITIONS, "the counter ends with " + sum);
    List<String> violations = checker.violations();
    BenchTrial.require(violations.isEmpty(), "the history is not linearizable: " + violations);
    figures.put(SUM, (double) sum);
    figures.put(CHECKED, (double) checker.completed());
  }

  private long counter() {
    return publisher().execute("counter").path("value").asLong();
  }

  /** Waits until the counter has reached a value, and returns the index of the leader. */
  private int leaderAt(long value) {
    long reached = Parking.whileAdvancing(this::counter, value, POLL_MS, STALL_S);
    BenchTrial.require(reached >= value, "the counter stays at " + reached);
    return layout.indexOf(publisher().execute("counter").path("leader").asText());
  }

  private static void add(JsonNode operation, LinearizabilityChecker checker) {
    String key = operation.path("key").asText();
    long start = operation.path("start").asLong();
    long end = operation.path("end").asLong();
    if (operation.has("read")) {
      checker.read(key, start).onRead(operation.path("read").asText(), end);
    } else {
      checker
          .write(
              key, operation.path("expected").textValue(), operation.path("value").asText(), start)
          .onWritten(operation.path("applied").asBoolean(), end);
    }
  }
}
