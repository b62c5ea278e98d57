package io.kaiku.lab.bench.libp2p;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.compare.BenchCase;
import io.kaiku.lab.bench.compare.BenchTrial;
import io.kaiku.lab.bench.compare.Benchmark;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine.Mixin;

/**
 * A workload that Kaiku and the other contenders run in alternating rounds. Each contender has a
 * server process and a client process, pinned to one core each and warmed up before the first
 * round.
 */
public abstract class PeerBenchmark extends Benchmark {
  /** In place of a transport, lets {@code --transport} select it. */
  static final String ANY_TRANSPORT = "";

  static final BenchCase ONLY = BenchCase.titled("");
  static final Metric ROUND_CPU =
      Metric.cost("cpuSeconds", "CPU seconds per round, both processes");

  /**
   * The seconds without a speed-up after which the warm-up ends. The JIT compiler needs this long
   * to show an improvement.
   */
  private static final int STEADY_S = 20;

  private final Supplier<List<String>> against =
      options.words(
          "--against",
          "go,rust,js",
          "",
          "Also measure these libp2p implementations, in alternating rounds.");
  private final Supplier<Integer> rounds =
      options.number("--rounds", 5, 1, OptionChecks.MAX_ROUNDS).help("Rounds per contender");
  private final Supplier<Integer> warmUpS =
      options.seconds("--warm-up", 240, 0, 3_600).help("Maximum warm-up time per contender");
  private final Supplier<String> transport;
  private final List<Metric> metrics;
  @Mixin private final Baseline baseline = new Baseline();

  /** The server and client processes of one contender. */
  final class Participant implements BenchTrial {
    final String name;
    final WorkerProcess server;
    final WorkerProcess client;

    /** The address that the client dials. */
    String address;

    Participant(Contender servers, Contender clients) throws IOException {
      name = servers.name();
      server = servers.start(cores(), 0);
      address = server.address();
      try {
        client = clients.start(cores(), 1);
      } catch (IOException | RuntimeException failed) {
        server.close();
        throw failed;
      }
    }

    /** Returns the CPU time that both processes have used so far, in seconds. */
    double cpuSeconds() {
      return server.cpuSeconds() + client.cpuSeconds();
    }

    @Override
    public void warmUp(Figures figures) {
      prepare(this, figures);
    }

    @Override
    public void round(BenchTrial.Round round, Figures figures) {
      double before = cpuSeconds();
      work(this, figures);
      figures.put(ROUND_CPU, cpuSeconds() - before);
    }

    @Override
    public void close() {
      client.close();
      server.close();
    }
  }

  /**
   * Creates a workload.
   *
   * @param transport {@code noise} or {@code tls} over TCP, {@code quic}, or {@link #ANY_TRANSPORT}
   * @param metrics the measured quantities, with the primary one first
   */
  PeerBenchmark(String transport, Metric... metrics) {
    this.metrics = List.of(metrics);
    this.transport =
        transport.equals(ANY_TRANSPORT)
            ? options
                .choice("--transport", "noise", List.of("noise", "tls", "quic"))
                .help("The transport and security protocol")
            : () -> transport;
  }

  public List<Metric> metrics() {
    return metrics;
  }

  /** Returns the names that {@code --against} accepts for this workload. */
  public List<String> supportedContenders() {
    if (!reference().isEmpty()) {
      return List.of();
    }
    return transport.get().equals("quic") ? List.of("go", "rust") : List.of("go", "rust", "js");
  }

  /** Returns the name of a second Kaiku that is the only other contender, or an empty string. */
  String reference() {
    return "";
  }

  /** Returns the cores to which the processes are pinned. */
  CpuAffinity cores() {
    return CpuAffinity.find();
  }

  /** Starts the processes of a contender. */
  Participant start(Contender contender) throws IOException {
    return new Participant(contender, contender);
  }

  /** Returns a short description of the warm-up, for the report. */
  String describeWarmUp() {
    return "until no speed-up for " + STEADY_S + " s, at most " + warmUpS.get() + " s";
  }

  /** Warms up a contender, and adds any values that are measured during the warm-up. */
  void prepare(Participant participant, Figures figures) {
    repeatUntilSteady(() -> work(participant, new Figures()));
  }

  /** Runs one round, and adds a value for each quantity that the warm-up does not measure. */
  abstract void work(Participant participant, Figures figures);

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
    return System.nanoTime() + workNanos - startNanos < TimeUnit.SECONDS.toNanos(warmUpS.get());
  }

  @Override
  protected final void run() throws IOException {
    options.requireAmong("--against", against.get(), supportedContenders());
    Contender kaiku = Contender.of(Contender.KAIKU, transport.get());
    Map<String, Contender> contenders = new LinkedHashMap<>();
    baseline.withCurrent(kaiku, options).forEach(build -> contenders.put(build.name(), build));
    against.get().forEach(name -> contenders.put(name, Contender.of(name, transport.get())));
    if (!reference().isEmpty()) {
      contenders.put(reference(), new Contender(reference(), kaiku.command()));
    }
    if (!cores().pinned()) {
      System.err.println("kaiku: " + cores().reason());
    }
    compare(
        ONLY,
        List.copyOf(contenders.keySet()),
        BenchTrial.Round.repeat(ONLY, rounds.get()),
        name -> start(Objects.requireNonNull(contenders.get(name))));
  }

  @Override
  protected final void addConditions(Map<String, Object> conditions) {
    conditions.put("warmUp", describeWarmUp());
    conditions.put("pinned", cores().pinned());
  }

  @Override
  protected final void addResults(JsonFields json) {
    addResults(json, table, metrics());
  }

  static void addResults(JsonFields json, ResultTable table, List<Metric> metrics) {
    List<ResultTable.Row> rows = metrics.stream().map(metric -> table.row(ONLY, metric)).toList();
    // Kaiku's medians are also top-level fields, where existing scripts read them.
    for (var row : rows) {
      row.median(Contender.KAIKU)
          .ifPresent(median -> json.put(row.metric().name(), SampleSeries.rounded(median)));
    }
    var toBest =
        ratios(rows, name -> !name.equals(Contender.BASELINE) && !name.equals(Contender.FLOOR));
    if (!toBest.isEmpty()) {
      json.put("ratioToBest", Collections.min(toBest.values())).put("ratios", toBest);
    }
    ratios(rows, Contender.FLOOR::equals).values().stream()
        .findFirst()
        .ifPresent(ratio -> json.put("ratioToFloor", ratio));
    var toBaseline = ratios(rows, Contender.BASELINE::equals);
    if (!toBaseline.isEmpty()) {
      json.put("ratiosToBaseline", toBaseline);
    }
    var contenders = JsonFields.document();
    for (String name : table.systems(ONLY)) {
      var figures = JsonFields.document();
      for (var row : rows) {
        Stream.ofNullable(row.samples().get(name))
            .forEach(
                series -> figures.put(row.metric().name(), series.addTo(JsonFields.document())));
      }
      double cpuSeconds = table.row(ONLY, ROUND_CPU).median(name).orElseThrow();
      contenders.put(name, figures.put(ROUND_CPU.name(), SampleSeries.rounded(cpuSeconds)));
    }
    json.put("contenders", contenders);
  }

  /** Returns Kaiku's ratio to the best selected contender, for each metric that both measured. */
  private static Map<String, Double> ratios(
      List<ResultTable.Row> rows, Predicate<String> selected) {
    var ratios = new LinkedHashMap<String, Double>();
    for (var row : rows) {
      row.toBest(selected)
          .ifPresent(best -> ratios.put(row.metric().name(), best.value().orElseThrow()));
    }
    return ratios;
  }
}
