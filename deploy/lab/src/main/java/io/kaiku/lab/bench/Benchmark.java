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
 * One kind of work that we do, and that others do in turn with us: each contender has two processes
 * of its own, on a core each, which are warmed up before the first round.
 */
abstract class Benchmark implements Callable<Integer> {
  /** Long enough for a compiler at run time to show what it gains. */
  private static final int STEADY_S = 20;

  private static final int MAX_WARM_UP_S = 3_600;

  /**
   * Something that is measured.
   *
   * @param moreIsBetter as of a rate; less is better of times and bytes
   */
  record Figure(String name, String unit, boolean moreIsBetter) {
    /** How far one value is ahead of another: above 1 is ahead. */
    double ratio(double ours, double theirs) {
      return moreIsBetter ? ours / theirs : theirs / ours;
    }
  }

  /** The processes of one contender, and what they have reached. */
  static final class Side implements AutoCloseable {
    final Contender who;
    final WorkerProcess server;
    final WorkerProcess client;

    /** Where the client finds the server. */
    String address;

    final Map<Figure, List<Double>> values = new LinkedHashMap<>();
    final List<Double> cpuSeconds = new ArrayList<>();

    Side(Contender who, WorkerProcess server, WorkerProcess client) {
      this.who = who;
      this.server = server;
      this.client = client;
      this.address = server.ready().path("address").asText();
    }

    /** Has the dialing process do something with the other; the time that it took, in seconds. */
    double seconds(String verb, long count) {
      return client.ask(verb + ' ' + address + ' ' + count).path("nanos").asLong() / 1e9;
    }

    /** The CPU time that both processes have used so far, in seconds. */
    double cpu() {
      return server.cpuSeconds() + client.cpuSeconds();
    }

    private boolean has(Figure figure) {
      return values.containsKey(figure);
    }

    private Samples samples(Figure figure) {
      return new Samples(values.getOrDefault(figure, List.of()));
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
      description = "Measure peers on these libraries as well, in turn with ours.")
  private List<String> against = new ArrayList<>();

  @Option(
      names = "--rounds",
      paramLabel = "N",
      defaultValue = "5",
      description = "Rounds of each contender, 1 to 100 (default: ${DEFAULT-VALUE}).")
  private int rounds;

  @Option(
      names = "--warm-up",
      paramLabel = "SECONDS",
      defaultValue = "240",
      description = "The longest warm-up of a contender, 0 to 3600 (default: ${DEFAULT-VALUE}).")
  private int warmUpS;

  @Mixin private final OutputOptions console = new OutputOptions();
  @Spec private CommandSpec spec = CommandSpec.create();

  /** Who else can do this. */
  List<String> others() {
    return transport().equals("quic") ? List.of("go", "rust") : List.of("go", "rust", "js");
  }

  /** What a round measures; the first is what the workload is about. */
  abstract List<Figure> figures();

  /** What carries substreams: {@code noise} or {@code tls} over TCP, or {@code quic}. */
  String transport() {
    return "noise";
  }

  /** Where processes run. */
  CpuAffinity cores() {
    return CpuAffinity.find();
  }

  /** Checks the options of the workload. */
  void check(CommandSpec command) {}

  /** What is done before the first round, in a few words. */
  String warmUp() {
    return "rounds, " + untilSteady();
  }

  /** Does what {@link #warmUp} says; what it measures, if anything. */
  Map<Figure, Double> warmUp(Side side) {
    warm(() -> round(side));
    return Map.of();
  }

  /** One round: a value for each figure, but those of the warm-up. */
  abstract Map<Figure, Double> round(Side side);

  /** What {@link #warm} does, in a few words. */
  final String untilSteady() {
    return "until " + STEADY_S + " s made it no faster, " + warmUpS + " s at most";
  }

  /**
   * Does something again and again until {@value #STEADY_S} s have made it no faster; a JVM needs
   * minutes for code of which each part runs rarely, a compiled program nothing.
   */
  final void warm(Runnable work) {
    long beganNanos = System.nanoTime();
    long bestNanos = Long.MAX_VALUE;
    long bestAtNanos = beganNanos;
    long nowNanos = beganNanos;
    do {
      long fromNanos = nowNanos;
      work.run();
      nowNanos = System.nanoTime();
      if (nowNanos - fromNanos < bestNanos) {
        bestNanos = nowNanos - fromNanos;
        bestAtNanos = nowNanos;
      }
    } while (nowNanos - bestAtNanos < TimeUnit.SECONDS.toNanos(STEADY_S)
        && nowNanos - beganNanos < TimeUnit.SECONDS.toNanos(warmUpS));
  }

  /** Who is measured beside us. */
  List<Contender> against() {
    return against.stream().map(name -> Contender.of(name, transport())).toList();
  }

  /** Starts the processes of a contender. */
  Side start(Contender who, CpuAffinity cores) throws IOException {
    WorkerProcess server = who.start(cores, 0);
    try {
      return new Side(who, server, who.start(cores, 1));
    } catch (IOException | RuntimeException failed) {
      server.close();
      throw failed;
    }
  }

  @Override
  public final Integer call() throws IOException {
    OptionChecks.check(spec, "--rounds", rounds, 1, OptionChecks.MAX_ROUNDS);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, MAX_WARM_UP_S);
    check(spec);
    for (String name : against) {
      OptionChecks.require(
          spec,
          others().contains(name),
          "--against takes " + String.join(", ", others()) + ", not " + name);
    }
    CpuAffinity cores = cores();
    if (!cores.pinned()) {
      System.err.println("kaiku: " + cores.reason());
    }
    List<Side> sides = new ArrayList<>();
    try {
      sides.add(start(Contender.of(Contender.OURS, transport()), cores));
      for (Contender other : against()) {
        sides.add(start(other, cores));
      }
      sides.forEach(side -> note(side, warmUp(side)));
      for (int i = 0; i < rounds; i++) {
        for (Side side : sides) {
          double before = side.cpu();
          note(side, round(side));
          side.cpuSeconds.add(side.cpu() - before);
        }
      }
    } finally {
      sides.forEach(Side::close);
    }
    console.output().event(document(sides, cores), () -> text(sides));
    return ExitCode.OK;
  }

  private static void note(Side side, Map<Figure, Double> measured) {
    measured.forEach(
        (figure, value) ->
            side.values.computeIfAbsent(figure, first -> new ArrayList<>()).add(value));
  }

  /**
   * How far we are ahead of the best of the others in a figure that they have, too; not a number if
   * none has it.
   */
  private static double ratio(Figure figure, List<Side> sides, boolean floor) {
    double ours = sides.getFirst().samples(figure).median();
    return sides.stream()
        .skip(1)
        .filter(other -> other.who.name().equals(Contender.FLOOR) == floor && other.has(figure))
        .mapToDouble(other -> figure.ratio(ours, other.samples(figure).median()))
        .min()
        .orElse(Double.NaN);
  }

  /** The same by the name of the figure, for those of which it is a number. */
  private Map<String, Double> ratios(List<Side> sides, boolean floor) {
    Map<String, Double> ratios = new LinkedHashMap<>();
    for (Figure figure : figures()) {
      double ratio = ratio(figure, sides, floor);
      if (!Double.isNaN(ratio)) {
        ratios.put(figure.name(), Samples.rounded(ratio));
      }
    }
    return ratios;
  }

  private JsonFields document(List<Side> sides, CpuAffinity cores) {
    JsonFields all = JsonFields.document().put("bench", spec.name());
    // Released scripts read Kaiku's own medians at the top level.
    Side ours = sides.getFirst();
    for (Figure figure : figures().stream().filter(ours::has).toList()) {
      all.put(figure.name(), Samples.rounded(ours.samples(figure).median()));
    }
    Map<String, Double> ratios = ratios(sides, false);
    if (!ratios.isEmpty()) {
      all.put("ratioToBest", Collections.min(ratios.values())).put("ratios", ratios);
    }
    ratios(sides, true).values().stream()
        .findFirst()
        .ifPresent(ratio -> all.put("ratioToFloor", ratio));
    JsonFields contenders = JsonFields.document();
    for (Side side : sides) {
      JsonFields fields = JsonFields.document();
      for (Figure figure : figures().stream().filter(side::has).toList()) {
        Samples samples = side.samples(figure);
        fields.put(
            figure.name(),
            JsonFields.document()
                .put("median", Samples.rounded(samples.median()))
                .put("min", Samples.rounded(samples.min()))
                .put("max", Samples.rounded(samples.max()))
                .put("rounds", samples.rounded()));
      }
      contenders.put(
          side.who.name(),
          fields.put("cpuSeconds", Samples.rounded(new Samples(side.cpuSeconds).median())));
    }
    return all.put("contenders", contenders)
        .put("warmUp", warmUp())
        .put("rounds", rounds)
        .put("pinned", cores.pinned())
        .put("jdk", System.getProperty("java.runtime.version"));
  }

  private String text(List<Side> sides) {
    StringBuilder text =
        new StringBuilder("after ").append(warmUp()).append(System.lineSeparator());
    for (Figure figure : figures()) {
      for (Side side : sides.stream().filter(one -> one.has(figure)).toList()) {
        Samples samples = side.samples(figure);
        text.append(
            String.format(
                Locale.ROOT,
                "%-6s %12.2f %s  (%.2f to %.2f)%n",
                side.who.name(),
                samples.median(),
                figure.unit(),
                samples.min(),
                samples.max()));
      }
    }
    for (Side side : sides) {
      double cpu = new Samples(side.cpuSeconds).median();
      text.append(
          String.format(
              Locale.ROOT, "%-6s %12.2f s of CPU a round, both processes%n", side.who.name(), cpu));
    }
    ratios(sides, false)
        .forEach(
            (figure, ratio) ->
                text.append(
                    String.format(Locale.ROOT, "%-6.2f of the best in %s%n", ratio, figure)));
    ratios(sides, true).values().stream()
        .findFirst()
        .ifPresent(
            ratio -> text.append(String.format(Locale.ROOT, "%-6.2f of the floor%n", ratio)));
    return text.toString().stripTrailing();
  }
}
