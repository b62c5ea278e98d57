package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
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
abstract class Benchmark implements Callable<Integer> {
  /** Long enough for the JIT compiler to show an improvement. */
  private static final int STEADY_S = 20;

  private static final int MAX_WARM_UP_S = 3_600;

  /**
   * A measured quantity.
   *
   * @param higherIsBetter true for rates, false for times and sizes
   */
  record Metric(String name, String unit, boolean higherIsBetter) {
    /** Returns the ratio of two values, oriented so that more than 1 means Kaiku is better. */
    double ratio(double ours, double theirs) {
      return higherIsBetter ? ours / theirs : theirs / ours;
    }
  }

  /** The server and client processes of one contender. */
  static final class Participant implements AutoCloseable {
    final Contender contender;
    final WorkerProcess server;
    final WorkerProcess client;

    /** The address that the client dials. */
    String address;

    final Map<Metric, List<Double>> values = new LinkedHashMap<>();
    final List<Double> cpuSeconds = new ArrayList<>();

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

    private boolean has(Metric metric) {
      return values.containsKey(metric);
    }

    private Samples samples(Metric metric) {
      return new Samples(values.getOrDefault(metric, List.of()));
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
  private List<String> otherContenders = new ArrayList<>();

  @Option(
      names = "--rounds",
      paramLabel = "N",
      defaultValue = "5",
      description = "Rounds per contender, 1 to 100 (default: ${DEFAULT-VALUE}).")
  private int rounds;

  @Option(
      names = "--warm-up",
      paramLabel = "SECONDS",
      defaultValue = "240",
      description = "Maximum warm-up time per contender, 0 to 3600 (default: ${DEFAULT-VALUE}).")
  private int warmUpS;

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
    do {
      long fromNanos = nowNanos;
      work.run();
      nowNanos = System.nanoTime();
      if (nowNanos - fromNanos < bestNanos) {
        bestNanos = nowNanos - fromNanos;
        bestAtNanos = nowNanos;
      }
    } while (nowNanos - bestAtNanos < TimeUnit.SECONDS.toNanos(STEADY_S)
        && nowNanos - startNanos < TimeUnit.SECONDS.toNanos(warmUpS));
  }

  /** Returns the other implementations to measure. */
  List<Contender> otherContenders() {
    return otherContenders.stream().map(name -> Contender.of(name, transport())).toList();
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
  public final Integer call() throws IOException {
    OptionChecks.check(spec, "--rounds", rounds, 1, OptionChecks.MAX_ROUNDS);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, MAX_WARM_UP_S);
    validate(spec);
    for (String name : otherContenders) {
      OptionChecks.require(
          spec,
          supportedContenders().contains(name),
          "--against accepts " + String.join(", ", supportedContenders()) + ", not " + name);
    }
    CpuAffinity cores = cores();
    if (!cores.pinned()) {
      System.err.println("kaiku: " + cores.reason());
    }
    List<Participant> participants = new ArrayList<>();
    try {
      participants.add(start(Contender.of(Contender.KAIKU, transport()), cores));
      for (Contender other : otherContenders()) {
        participants.add(start(other, cores));
      }
      participants.forEach(participant -> note(participant, warmUp(participant)));
      for (int i = 0; i < rounds; i++) {
        for (Participant participant : participants) {
          double before = participant.totalCpuSeconds();
          note(participant, round(participant));
          participant.cpuSeconds.add(participant.totalCpuSeconds() - before);
        }
      }
    } finally {
      participants.forEach(Participant::close);
    }
    outputOptions.output().event(document(participants, cores), () -> text(participants));
    return ExitCode.OK;
  }

  private static void note(Participant participant, Map<Metric, Double> measured) {
    measured.forEach(
        (metric, value) ->
            participant.values.computeIfAbsent(metric, first -> new ArrayList<>()).add(value));
  }

  /**
   * How far we are ahead of the best of the others in a figure that they have, too; not a number if
   * none has it.
   */
  private static double ratio(Metric metric, List<Participant> participants, boolean floor) {
    double ours = participants.getFirst().samples(metric).median();
    return participants.stream()
        .skip(1)
        .filter(
            other -> other.contender.name().equals(Contender.FLOOR) == floor && other.has(metric))
        .mapToDouble(other -> metric.ratio(ours, other.samples(metric).median()))
        .min()
        .orElse(Double.NaN);
  }

  /** The same by the name of the figure, for those of which it is a number. */
  private Map<String, Double> ratios(List<Participant> participants, boolean floor) {
    Map<String, Double> ratios = new LinkedHashMap<>();
    for (Metric metric : metrics()) {
      double ratio = ratio(metric, participants, floor);
      if (!Double.isNaN(ratio)) {
        ratios.put(metric.name(), Samples.rounded(ratio));
      }
    }
    return ratios;
  }

  private JsonFields document(List<Participant> participants, CpuAffinity cores) {
    JsonFields all = JsonFields.document().put("bench", spec.name());
    // Released scripts read Kaiku's own medians at the top level.
    Participant ours = participants.getFirst();
    for (Metric metric : metrics().stream().filter(ours::has).toList()) {
      all.put(metric.name(), Samples.rounded(ours.samples(metric).median()));
    }
    Map<String, Double> ratios = ratios(participants, false);
    if (!ratios.isEmpty()) {
      all.put("ratioToBest", Collections.min(ratios.values())).put("ratios", ratios);
    }
    ratios(participants, true).values().stream()
        .findFirst()
        .ifPresent(ratio -> all.put("ratioToFloor", ratio));
    JsonFields contenders = JsonFields.document();
    for (Participant participant : participants) {
      JsonFields fields = JsonFields.document();
      for (Metric metric : metrics().stream().filter(participant::has).toList()) {
        Samples samples = participant.samples(metric);
        fields.put(
            metric.name(),
            JsonFields.document()
                .put("median", Samples.rounded(samples.median()))
                .put("min", Samples.rounded(samples.min()))
                .put("max", Samples.rounded(samples.max()))
                .put("rounds", samples.rounded()));
      }
      contenders.put(
          participant.contender.name(),
          fields.put("cpuSeconds", Samples.rounded(new Samples(participant.cpuSeconds).median())));
    }
    return all.put("contenders", contenders)
        .put("warmUp", warmUp())
        .put("rounds", rounds)
        .put("pinned", cores.pinned())
        .put("jdk", System.getProperty("java.runtime.version"));
  }

  private String text(List<Participant> participants) {
    StringBuilder text =
        new StringBuilder("after ").append(warmUp()).append(System.lineSeparator());
    for (Metric metric : metrics()) {
      for (Participant participant :
          participants.stream().filter(one -> one.has(metric)).toList()) {
        Samples samples = participant.samples(metric);
        text.append(
            String.format(
                Locale.ROOT,
                "%-6s %12.2f %s  (%.2f to %.2f)%n",
                participant.contender.name(),
                samples.median(),
                metric.unit(),
                samples.min(),
                samples.max()));
      }
    }
    for (Participant participant : participants) {
      double cpu = new Samples(participant.cpuSeconds).median();
      text.append(
          String.format(
              Locale.ROOT,
              "%-6s %12.2f s of CPU a round, both processes%n",
              participant.contender.name(),
              cpu));
    }
    ratios(participants, false)
        .forEach(
            (metric, ratio) ->
                text.append(
                    String.format(Locale.ROOT, "%-6.2f of the best in %s%n", ratio, metric)));
    ratios(participants, true).values().stream()
        .findFirst()
        .ifPresent(
            ratio -> text.append(String.format(Locale.ROOT, "%-6.2f of the floor%n", ratio)));
    return text.toString().stripTrailing();
  }
}
