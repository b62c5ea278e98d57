package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.simkit.LinearizabilityChecker;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The workloads of {@code kaiku bench table}, on the processes of a {@link DurableRun}. */
final class TableRun {
  static final Metric WRITES = new Metric("writesPerSecond", "writes/s", true);
  static final Metric LOAD = new Metric("viewLoadMillis", "ms to load a view", false);
  static final Metric CHANGE = new Metric("changeP50Micros", "p50 µs of a change", false);
  static final Metric GET = new Metric("getP50Micros", "p50 µs of get", false);

  private static final Metric FILL_TIME = new Metric("fillSeconds", "s for 11 writes a key", false);
  private static final Metric PEAK_DISK = new Metric("peakDiskRatio", "disk / values, peak", false);
  private static final Metric DISK = new Metric("diskRatio", "disk / values, end", false);
  private static final Metric PAUSE = new Metric("pauseMillis", "ms, other topic, max", false);
  private static final Metric HEAP = new Metric("heapMiB", "heap MiB", false);
  private static final Metric CHECKED =
      new Metric("checkedOperations", "linearizable operations", true);
  private static final Metric SUM = new Metric("counter", "counter", true);

  private static final int VALUE_BYTES = 200;
  private static final int WRITES_PER_KEY = 11;
  private static final int DISK_SAMPLES_PER_PASS = 5;
  private static final int CONTENDERS = 8;
  private static final int ADDITIONS = 1_000;
  private static final long STALL_NANOS = TimeUnit.MINUTES.toNanos(2);

  private final DurableRun run;
  private final long keys;
  private final Map<Metric, Double> figures = new LinkedHashMap<>();

  TableRun(DurableRun run, long keys) {
    this.run = run;
    this.keys = keys;
  }

  /** Returns the figures that have a rival. */
  Map<Metric, Double> speed(int warmUpS, int seconds) throws IOException {
    var unused = write(keys, warmUpS);
    JsonNode flood = write(0, seconds);
    figures.put(WRITES, flood.path("writes").asDouble() * 1e9 / flood.path("nanos").asDouble());
    figures.put(LOAD, load());
    figures.put(GET, median("table get " + keys + ' ', warmUpS, seconds));
    figures.put(CHANGE, median("table change ", warmUpS, seconds));
    return figures;
  }

  private JsonNode write(long minTotal, int minSeconds) {
    return run.publisher().execute("table write " + keys + ' ' + minTotal + ' ' + minSeconds);
  }

  /** Times a new process, as in a deployment. */
  private double load() throws IOException {
    try (WorkerProcess reader =
        run.startClient("reader", List.of("-Xmx" + (256 + keys / 500) + "m"))) {
      reader.execute("table");
      JsonNode result = reader.execute("table load");
      require(
          result.path("keys").asLong() == keys,
          "a view has " + result.path("keys") + " of " + keys + " keys");
      return result.path("nanos").asDouble() / 1e6;
    }
  }

  private double median(String command, int warmUpS, int seconds) {
    run.publisher().execute(command + warmUpS / 2);
    JsonNode each = run.publisher().execute(command + seconds / 2).path("eachNanos");
    return new SampleSeries(each.valueStream().map(nanos -> nanos.asDouble() / 1e3).toList())
        .percentile(50);
  }

  /** Writes each key eleven times beside another topic's events, and then kills a keeper. */
  Map<Metric, Double> scale() throws IOException {
    // The first events of a cold JVM would count as a pause.
    var unusedWarmUp = run.pace(DurableWorkload.LIVE_RATE, 5_000);
    run.publisher().execute("pace " + DurableWorkload.LIVE_RATE / 10);
    double nanos = 0;
    for (int step = 1; step <= WRITES_PER_KEY * DISK_SAMPLES_PER_PASS; step++) {
      nanos += write(keys * step / DISK_SAMPLES_PER_PASS, 0).path("nanos").asDouble();
      figures.merge(PEAK_DISK, diskRatio(), Math::max);
    }
    figures.put(FILL_TIME, nanos / 1e9);
    figures.put(PAUSE, run.stopPacing().percentile(100) / 1e3);
    figures.put(DISK, diskRatio());
    figures.put(HEAP, run.retainedMiB());
    long startNanos = System.nanoTime();
    run.restartKeeper(0);
    run.publisher().execute("table get " + keys + " 0");
    figures.put(DurableWorkload.RESTART_TIME, (double) (System.nanoTime() - startNanos) / 1e6);
    figures.put(LOAD, load());
    return figures;
  }

  private double diskRatio() {
    return (double) run.bytesOfKeeper(0) / (double) (keys * VALUE_BYTES);
  }

  /** Kills the leader twice while eight processes add to a counter, and checks their history. */
  Map<Metric, Double> contention() throws IOException {
    List<WorkerProcess> contenders = new ArrayList<>();
    var checker = new LinearizabilityChecker();
    try {
      while (contenders.size() < CONTENDERS) {
        contenders.add(
            run.startClient(
                "contender" + (contenders.size() + 1),
                List.of("-Xmx128m", "-XX:TieredStopAtLevel=1")));
      }
      contenders.forEach(contender -> contender.execute("contend " + ADDITIONS));
      for (int third = 1; third <= 2; third++) {
        run.restartKeeper(run.indexOfKeeper(leaderAt(CONTENDERS * ADDITIONS * third / 3)));
      }
      contenders.forEach(
          contender ->
              contender.execute("history").path("operations").forEach(one -> add(one, checker)));
    } finally {
      contenders.forEach(WorkerProcess::close);
    }
    long sum = run.publisher().execute("counter").path("value").asLong();
    require(sum == CONTENDERS * ADDITIONS, "the counter ends with " + sum);
    List<String> violations = checker.violations();
    require(violations.isEmpty(), "the history is not linearizable: " + violations);
    figures.put(SUM, (double) sum);
    figures.put(CHECKED, (double) checker.completed());
    return figures;
  }

  /** Waits until the counter has reached a value, and returns the leader. */
  private String leaderAt(long value) {
    long last = -1;
    for (long progressNanos = System.nanoTime(); ; LockSupport.parkNanos(200_000_000)) {
      JsonNode state = run.publisher().execute("counter");
      if (state.path("value").asLong() >= value) {
        return state.path("leader").asText();
      } else if (state.path("value").asLong() > last) {
        last = state.path("value").asLong();
        progressNanos = System.nanoTime();
      }
      require(System.nanoTime() - progressNanos < STALL_NANOS, "the counter stays at " + last);
    }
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

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new CommandException(ExitCode.FAILED, problem);
    }
  }
}
