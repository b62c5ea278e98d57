package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
import io.kaiku.streams.Peer;
import io.kaiku.streams.topic.Topic;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Measures how a frozen subscriber affects the publisher's rate and latency. */
@Command(
    name = "publish",
    description =
        "Publish rate and latency with two subscriber processes: first with both running, then with"
            + " one stopped by SIGSTOP. Latency is the time until the publish future completes,"
            + " with at most 64 events in flight.")
final class PublishBenchmark implements Callable<Integer> {
  private static final int MAX_IN_FLIGHT = 64;
  private static final int MAX_RATE = 100_000;
  private static final int MAX_SECONDS = 600;
  private static final int PAYLOAD_BYTES = 100;
  private static final long TIMEOUT_S = 60;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "1000",
      description = "Events per second, 1 to 100000 (default: ${DEFAULT-VALUE}).")
  private int rate;

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      defaultValue = "10",
      description = "Duration of each of the two measurements (default: ${DEFAULT-VALUE}).")
  private int seconds;

  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  /** The achieved rate, and latency percentiles in milliseconds. */
  private record Result(double perSecond, double p50, double p99) {
    JsonFields fields() {
      return JsonFields.document()
          .put("perSecond", SampleSeries.rounded(perSecond))
          .put("p50Millis", SampleSeries.rounded(p50))
          .put("p99Millis", SampleSeries.rounded(p99));
    }

    String text(String when) {
      return String.format(
          Locale.ROOT,
          "%-14s %,8.0f events/s, p50 %.2f ms, p99 %.2f ms",
          when,
          perSecond,
          p50,
          p99);
    }
  }

  @Override
  public Integer call() throws IOException {
    OptionChecks.check(spec, "--rate", rate, 1, MAX_RATE);
    OptionChecks.check(spec, "--seconds", seconds, 1, MAX_SECONDS);
    var cores = CpuAffinity.find();
    try (Peer publisher = PerfPeers.listening();
        WorkerProcess one = Contender.kaiku().start(cores, 0);
        WorkerProcess other = Contender.kaiku().start(cores, 1)) {
      for (WorkerProcess subscriber : List.of(one, other)) {
        subscriber.execute("join");
        String address = subscriber.ready().path("address").asText();
        var unused = CommandFutures.await(publisher.connect(address), "connecting", TIMEOUT_S);
      }
      Topic topic = publisher.topic(WorkerCommand.TOPIC);
      var unused =
          CommandFutures.await(
              topic.ready(2, Duration.ofSeconds(TIMEOUT_S)),
              "waiting for the subscribers",
              TIMEOUT_S);
      measure(topic);
      Result running = measure(topic);
      signal("STOP", other);
      Result stopped;
      try {
        stopped = measure(topic);
      } finally {
        signal("CONT", other);
      }
      outputOptions
          .output()
          .event(
              JsonFields.document()
                  .put("bench", "publish")
                  .put("rate", rate)
                  .put("bothRun", running.fields())
                  .put("oneStopped", stopped.fields())
                  .put("jdk", System.getProperty("java.runtime.version")),
              () ->
                  running.text("both running")
                      + System.lineSeparator()
                      + stopped.text("one stopped"));
    }
    return ExitCode.OK;
  }

  private Result measure(Topic topic) {
    var permits = new Semaphore(MAX_IN_FLIGHT);
    List<Long> nanos = Collections.synchronizedList(new ArrayList<>());
    long originNanos = System.nanoTime();
    long durationNanos = TimeUnit.SECONDS.toNanos(seconds);
    long count = 0;
    for (long now = originNanos; now - originNanos < durationNanos; now = System.nanoTime()) {
      long aheadNanos = originNanos + count * TimeUnit.SECONDS.toNanos(1) / rate - now;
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
                    nanos.add(System.nanoTime() - startNanos);
                    permits.release();
                  });
      count++;
    }
    permits.acquireUninterruptibly(MAX_IN_FLIGHT);
    double[] sorted = nanos.stream().mapToDouble(each -> each / 1e6).sorted().toArray();
    return new Result(
        count * 1e9 / (System.nanoTime() - originNanos),
        sorted[sorted.length / 2],
        sorted[sorted.length * 99 / 100]);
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
