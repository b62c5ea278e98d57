package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.perf.LoopbackPeers;
import io.kaiku.kernel.bytes.Bytes;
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

/** Measures what a subscriber that stands still costs a publisher. */
@Command(
    name = "publish",
    description =
        "Rate and latency of publish with two subscribers in processes of their own: while both"
            + " run, and while one of them is stopped by SIGSTOP. The latency is that of the stage"
            + " that says who has the event; 64 events at most are under way.")
final class PublishBenchmark implements Callable<Integer> {
  private static final int UNDER_WAY = 64;
  private static final int MAX_RATE = 100_000;
  private static final int MAX_SECONDS = 600;
  private static final int PAYLOAD = 100;
  private static final long READY_S = 60;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "1000",
      description = "Events a second, 1 to 100000 (default: ${DEFAULT-VALUE}).")
  private int rate;

  @Option(
      names = "--seconds",
      paramLabel = "N",
      defaultValue = "10",
      description = "Seconds for each of the two measurements (default: ${DEFAULT-VALUE}).")
  private int seconds;

  @Mixin private final OutputOptions console = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  /** What was reached, and the latencies in milliseconds. */
  private record Result(double perSecond, double p50, double p99) {
    JsonFields fields() {
      return JsonFields.document()
          .put("perSecond", Samples.rounded(perSecond))
          .put("p50Millis", Samples.rounded(p50))
          .put("p99Millis", Samples.rounded(p99));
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
    try (Peer publisher = LoopbackPeers.listening();
        WorkerProcess one = Contender.ours().start(cores, 0);
        WorkerProcess other = Contender.ours().start(cores, 1)) {
      for (WorkerProcess subscriber : List.of(one, other)) {
        subscriber.ask("join");
        String address = subscriber.ready().path("address").asText();
        var unused = CommandFutures.await(publisher.connect(address), "connecting", READY_S);
      }
      Topic topic = publisher.topic(WorkerCommand.TOPIC);
      var unused =
          CommandFutures.await(topic.ready(2, Duration.ofSeconds(READY_S)), "meeting", READY_S);
      measure(topic);
      Result running = measure(topic);
      signal("STOP", other);
      Result stopped;
      try {
        stopped = measure(topic);
      } finally {
        signal("CONT", other);
      }
      console
          .output()
          .event(
              JsonFields.document()
                  .put("bench", "publish")
                  .put("rate", rate)
                  .put("bothRun", running.fields())
                  .put("oneStopped", stopped.fields())
                  .put("jdk", System.getProperty("java.runtime.version")),
              () ->
                  running.text("both run")
                      + System.lineSeparator()
                      + stopped.text("one is stopped"));
    }
    return ExitCode.OK;
  }

  private Result measure(Topic topic) {
    var places = new Semaphore(UNDER_WAY);
    List<Long> nanos = Collections.synchronizedList(new ArrayList<>());
    long beganNanos = System.nanoTime();
    long lengthNanos = TimeUnit.SECONDS.toNanos(seconds);
    long count = 0;
    for (long now = beganNanos; now - beganNanos < lengthNanos; now = System.nanoTime()) {
      long aheadNanos = beganNanos + count * TimeUnit.SECONDS.toNanos(1) / rate - now;
      if (aheadNanos > 0) {
        LockSupport.parkNanos(aheadNanos);
        continue;
      }
      places.acquireUninterruptibly();
      long startNanos = System.nanoTime();
      var unused =
          topic
              .publish(Bytes.wrap(new byte[PAYLOAD]))
              .whenComplete(
                  (handed, failure) -> {
                    nanos.add(System.nanoTime() - startNanos);
                    places.release();
                  });
      count++;
    }
    places.acquireUninterruptibly(UNDER_WAY);
    double[] sorted = nanos.stream().mapToDouble(each -> each / 1e6).sorted().toArray();
    return new Result(
        count * 1e9 / (System.nanoTime() - beganNanos),
        sorted[sorted.length / 2],
        sorted[sorted.length * 99 / 100]);
  }

  private static void signal(String name, WorkerProcess worker) throws IOException {
    try {
      if (new ProcessBuilder("kill", "-" + name, Long.toString(worker.pid())).start().waitFor()
          != 0) {
        throw new CommandException(ExitCode.FAILED, "a process could not be sent SIG" + name);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
