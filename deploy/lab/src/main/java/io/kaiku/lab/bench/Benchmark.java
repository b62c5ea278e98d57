package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * A workload that Kaiku and the other contenders run in alternating rounds. Each contender has a
 * server process and a client process, pinned to one core each and warmed up before the first
 * round.
 */
abstract class Benchmark implements Callable<Integer>, Measurable {
  /**
   * The seconds without a speed-up after which the warm-up ends. The JIT compiler needs this long
   * to show an improvement.
   */
  private static final int STEADY_S = 20;

  private static final int MAX_WARM_UP_S = 3_600;

  /**
   * A measured quantity.
   *
   * @param higherIsBetter true for rates, false for times and sizes
   */
  record Metric(String name, String unit, boolean higherIsBetter) {
    /** Returns the ratio of two values, oriented so that more than 1 means Kaiku is better. */
    double ratio(double kaiku, double other) {
      return higherIsBetter ? kaiku / other : other / kaiku;
    }

    double better(double one, double other) {
      return higherIsBetter ? Math.max(one, other) : Math.min(one, other);
    }
  }

  /** The server and client processes of one contender. */
  static final class Participant implements AutoCloseable {
    final Contender contender;
    final WorkerProcess server;
    final WorkerProcess client;

    /** The address that the client dials. */
    String address;

    Participant(Contender contender, WorkerProcess server, WorkerProcess client) {
      this.contender = contender;
      this.server = server;
      this.client = client;
      this.address = server.ready().path("address").asText();
    }

    /** Has the client run a command against the server, and returns its duration in seconds. */
    double seconds(String verb, long count) {
      return client.execute(verb + ' ' + address + ' ' + count).path("nanos").asLong() / 1e9;
    }

    /** Returns the CPU time that both processes have used so far, in seconds. */
    double totalCpuSeconds() {
      return server.cpuSeconds() + client.cpuSeconds();
    }

    @Override
    public void close() {
      client.close();
      server.close();
    }
  }

  @Option(
      names = "--against",
      split = ",",
      paramLabel = "go,rust,js",
      description = "Also measure these libp2p implementations, in alternating rounds.")
  private List<String> against = new ArrayList<>();

  @Option(
      names = "--rounds",
      paramLabel = "N",
      defaultValue = "5",
      description = "Rounds per contender, 1 to 100 (default: ${DEFAULT-VALUE}).")
  private int rounds;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      defaultValue = "240",
      description = "Maximum warm-up time per contender, 0 to 3600 (default: ${DEFAULT-VALUE}).")
  private int warmUpS;

  @Mixin private final Baseline baseline = new Baseline();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  /** Returns the names that {@code --against} accepts for this workload. */
  List<String> supportedContenders() {
    return transport().equals("quic") ? List.of("go", "rust") : List.of("go", "rust", "js");
  }

  /** Returns the measured quantities, with the primary one first. */
  abstract List<Metric> metrics();

  /** Returns the transport: {@code noise} or {@code tls} over TCP, or {@code quic}. */
  String transport() {
    return "noise";
  }

  /** Returns the cores to which the processes are pinned. */
  CpuAffinity cores() {
    return CpuAffinity.find();
  }

  /** Validates the options of the workload. */
  void validate(CommandSpec command) {}

  /** Returns a short description of the warm-up, for the report. */
  String warmUp() {
    return "rounds, " + describeRepeatUntilSteady();
  }

  /** Warms up a contender, and returns any values that are measured during the warm-up. */
  Map<Metric, Double> warmUp(Participant participant) {
    repeatUntilSteady(() -> round(participant));
    return Map.of();
  }

  /** Runs one round, and returns a value for each quantity that the warm-up does not measure. */
  abstract Map<Metric, Double> round(Participant participant);

  /** Returns a short description of {@link #repeatUntilSteady}. */
  final String describeRepeatUntilSteady() {
    return "until no speed-up for " + STEADY_S + " s, at most " + warmUpS + " s";
  }

  /**
   * Repeats the work until it has not become faster for {@value #STEADY_S} seconds, or {@code
   * --warm-up} expires. A JVM needs minutes to compile code that runs rarely; a native program
   * needs no warm-up.
   */
  final void repeatUntilSteady(Runnable work) {
    long startNanos = System.nanoTime();
    long bestNanos = Long.MAX_VALUE;
    long bestAtNanos = startNanos;
    long nowNanos = startNanos;
    long fromNanos;
    do {
      fromNanos = nowNanos;
      work.run();
      nowNanos = System.nanoTime();
      if (nowNanos - fromNanos < bestNanos) {
        bestNanos = nowNanos - fromNanos;
        bestAtNanos = nowNanos;
      }
    } while (nowNanos - bestAtNanos < TimeUnit.SECONDS.toNanos(STEADY_S)
        && fitsIntoWarmUp(startNanos, nowNanos - fromNanos));
  }

  /** Returns whether work of this duration would end before {@code --warm-up} expires. */
  final boolean fitsIntoWarmUp(long startNanos, long workNanos) {
    return System.nanoTime() + workNanos - startNanos < TimeUnit.SECONDS.toNanos(warmUpS);
  }

  /** Returns the other implementations to measure. */
  List<Contender> otherContenders() {
    return against.stream().map(name -> Contender.of(name, transport())).toList();
  }

  /** Starts the processes of a contender. */
  Participant start(Contender contender, CpuAffinity cores) throws IOException {
    WorkerProcess server = contender.start(cores, 0);
    try {
      return new Participant(contender, server, contender.start(cores, 1));
    } catch (IOException | RuntimeException failed) {
      server.close();
      throw failed;
    }
  }

  @Override
  public final Figures measure() throws IOException {
    return measureAll().table;
  }

  private BenchmarkResults measureAll() throws IOException {
    OptionChecks.check(spec, "--rounds", rounds, 1, OptionChecks.MAX_ROUNDS);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, MAX_WARM_UP_S);
    validate(spec);
    for (String name : against) {
      OptionChecks.require(
          spec,
          supportedContenders().contains(name),
          "--against accepts " + String.join(", ", supportedContenders()) + ", not " + name);
    }
    var contenders =
        new ArrayList<>(baseline.withCurrent(Contender.of(Contender.KAIKU, transport()), spec));
    contenders.addAll(otherContenders());
    CpuAffinity cores = cores();
    if (!cores.pinned()) {
      System.err.println("kaiku: " + cores.reason());
    }
    return run(contenders, cores);
  }

  @Override
  public final Integer call() throws IOException {
    var results = measureAll();
    var json =
        results
            .json(spec.name())
            .put("warmUp", warmUp())
            .put("rounds", rounds)
            .put("pinned", cores().pinned())
            .put("jdk", System.getProperty("java.runtime.version"));
    var lines = new ArrayList<>(results.lines());
    lines.addFirst("warm-up: " + warmUp());
    outputOptions.output().event(json, () -> String.join(System.lineSeparator(), lines));
    return ExitCode.OK;
  }

  private BenchmarkResults run(List<Contender> contenders, CpuAffinity cores) throws IOException {
    var results = new BenchmarkResults(metrics());
    List<Participant> participants = new ArrayList<>();
    try {
      for (Contender contender : contenders) {
        participants.add(start(contender, cores));
      }
      for (Participant participant : participants) {
        results.add(participant.contender.name(), warmUp(participant));
      }
      for (int i = 0; i < rounds; i++) {
        for (Participant participant : participants) {
          String name = participant.contender.name();
          double before = participant.totalCpuSeconds();
          results.add(name, round(participant));
          results.addCpuSeconds(name, participant.totalCpuSeconds() - before);
        }
      }
    } finally {
      participants.forEach(Participant::close);
    }
    return results;
  }
}
