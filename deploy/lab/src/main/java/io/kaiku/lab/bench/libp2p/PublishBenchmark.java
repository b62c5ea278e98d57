package io.kaiku.lab.bench.libp2p;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.Benchmark;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.streams.Peer;
import io.kaiku.streams.topic.Topic;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import picocli.CommandLine.Command;

/** Measures how a frozen subscriber affects the publisher's rate and latency. */
@Command(
    name = "publish",
    description =
        "Publish rate and latency with two subscriber processes: first with both running, then with"
            + " one stopped by SIGSTOP. Latency is the time until the publish future completes,"
            + " with at most 64 events in flight.")
public final class PublishBenchmark extends Benchmark {
  private static final BenchCase RUNNING = BenchCase.titled("both running");
  private static final BenchCase STOPPED = BenchCase.titled("one stopped");
  private static final Metric PER_SECOND = Metric.rate("perSecond", "events/s");
  private static final Metric P50 = Metric.cost("p50Millis", "p50 ms");
  private static final Metric P99 = Metric.cost("p99Millis", "p99 ms");
  private static final int MAX_IN_FLIGHT = 64;
  private static final int PAYLOAD_BYTES = 100;
  private static final long TIMEOUT_S = 60;

  private final Supplier<Integer> rate =
      options.number("--rate", 1_000, 1, 100_000).help("Events per second");
  private final Supplier<Integer> seconds =
      options.seconds("--seconds", 10, 1, 600).help("Duration of each of the two measurements");

  @Override
  protected void run() throws IOException {
    var cores = CpuAffinity.find();
    try (Peer publisher = PerfPeers.listening();
        WorkerProcess one = Contender.kaiku().start(cores, 0);
        WorkerProcess other = Contender.kaiku().start(cores, 1)) {
      for (WorkerProcess subscriber : List.of(one, other)) {
        subscriber.execute("join");

        var unused =
            CommandFutures.await(publisher.connect(subscriber.address()), "connecting", TIMEOUT_S);
      }
      Topic topic = publisher.topic(WorkerCommand.TOPIC);
      var unused =
          CommandFutures.await(
              topic.ready(2, Duration.ofSeconds(TIMEOUT_S)),
              "waiting for the subscribers",
              TIMEOUT_S);
      var unusedWarmUp = publish(topic);
      record(RUNNING, Contender.KAIKU, publish(topic));
      signal("STOP", other);
      try {
        record(STOPPED, Contender.KAIKU, publish(topic));
      } finally {
        signal("CONT", other);
      }
    }
  }

  @Override
  protected void addResults(JsonFields json) {
    json.put("bothRun", json(RUNNING)).put("oneStopped", json(STOPPED));
  }

  private JsonFields json(BenchCase phase) {
    var json = JsonFields.document();
    for (var row : table.rows(phase)) {
      json.put(
          row.metric().name(), SampleSeries.rounded(row.median(Contender.KAIKU).orElseThrow()));
    }
    return json;
  }

  private Figures publish(Topic topic) {
    int perSecond = rate.get();
    var permits = new Semaphore(MAX_IN_FLIGHT);
    List<Double> millis = Collections.synchronizedList(new ArrayList<>());
    long originNanos = System.nanoTime();
    long durationNanos = TimeUnit.SECONDS.toNanos(seconds.get());
    long count = 0;
    for (long now = originNanos; now - originNanos < durationNanos; now = System.nanoTime()) {
      long aheadNanos = originNanos + count * TimeUnit.SECONDS.toNanos(1) / perSecond - now;
      if (aheadNanos > 0) {
        LockSupport.parkNanos(aheadNanos);
        continue;
      }
      permits.acquireUninterruptibly();
      long startNanos = System.nanoTime();
      var unused =
          topic
              .publish(Bytes.wrap(new byte[PAYLOAD_BYTES]))
              .whenComplete(
                  (result, failure) -> {
                    millis.add((System.nanoTime() - startNanos) / 1e6);
                    permits.release();
                  });
      count++;
    }
    permits.acquireUninterruptibly(MAX_IN_FLIGHT);
    var figures = new Figures().put(PER_SECOND, count * 1e9 / (System.nanoTime() - originNanos));
    var latencies = new SampleSeries(millis);
    return figures.put(P50, latencies.percentile(50)).put(P99, latencies.percentile(99));
  }

  private static void signal(String name, WorkerProcess worker) throws IOException {
    try {
      if (new ProcessBuilder("kill", "-" + name, Long.toString(worker.pid())).start().waitFor()
          != 0) {
        throw new CommandException(
            ExitCode.FAILED, "failed to send a subscriber process SIG" + name);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
