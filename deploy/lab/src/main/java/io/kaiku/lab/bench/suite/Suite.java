package io.kaiku.lab.bench.suite;

import io.kaiku.lab.bench.bus.BusWorkload;
import io.kaiku.lab.bench.bus.BusWorkload.Kind;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.Runner;
import io.kaiku.lab.bench.durable.DurableSeries;
import io.kaiku.lab.bench.durable.DurableWorkload;
import io.kaiku.lab.bench.libp2p.PeerWorkloads;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Defines the rows of {@code kaiku bench all}, their targets, and the runs that measure them. */
final class Suite {
  private static final String LIBP2P = "Substreams and connections";
  private static final String BUS = "Event bus";
  private static final String CALLS = "Calls";
  private static final String DURABLE = "Durable topics";

  private static final String PER_SECOND = "per second";
  private static final String MICROS = "µs";
  private static final String GBPS = "Gbit/s";
  private static final List<Rival> PEERS = List.of(Rival.GO, Rival.RUST);
  private static final List<Rival> NATS = List.of(Rival.NATS);
  private static final List<Rival> WITH_ZENOH = List.of(Rival.NATS, Rival.ZENOH);
  private static final List<Rival> WITH_PEKKO = List.of(Rival.NATS, Rival.PEKKO);
  private static final Target AS_FAST = Target.ratio(1);

  /** The time that a system takes in a quick run, most of it to start. */
  private static final int QUICK_S = 10;

  private final boolean quick;
  private final Path directory;
  private final Runner runner;

  /**
   * A row of the table.
   *
   * @param name the name in {@code --only} and in JSON
   * @param metric has the name under which the benchmark reports the figure
   */
  record Row(String name, String title, Metric metric, Target target) {
    /** Returns whether the name is the selector, or has it as whole words. */
    boolean matches(String selector) {
      return ("-" + name + "-").contains("-" + selector + "-");
    }
  }

  /**
   * A run of one benchmark, which measures one or more rows.
   *
   * @param options the arguments of {@code kaiku bench}, without {@code --against}
   * @param secondsEach the expected duration for each system, on two cores
   */
  record Run(
      String section, List<String> options, List<Rival> rivals, int secondsEach, List<Row> rows) {
    List<String> arguments() {
      String against = rivals.stream().map(Rival::label).collect(Collectors.joining(","));
      return Stream.concat(options.stream(), Stream.of("--against", against)).toList();
    }

    /** Returns the command that repeats this run. */
    String command() {
      return "kaiku bench " + String.join(" ", arguments());
    }

    List<Rival> rated() {
      return rivals.stream().filter(Rival::isRated).toList();
    }

    int seconds() {
      return secondsEach * (1 + rivals.size());
    }

    /** Returns this run with a further row, which shows a metric in another unit. */
    private Run with(String name, String title, Metric metric, String unit, Target target) {
      var row =
          new Row(name, title, new Metric(metric.name(), unit, metric.higherIsBetter()), target);
      return new Run(
          section,
          options,
          rivals,
          secondsEach,
          Stream.concat(rows.stream(), Stream.of(row)).toList());
    }

    /** Returns this run with only some of its rows and rivals. */
    Run select(Predicate<Row> row, Predicate<Rival> rival) {
      return new Run(
          section,
          options,
          rivals.stream().filter(rival).toList(),
          secondsEach,
          rows.stream().filter(row).toList());
    }
  }

  /**
   * Creates the suite.
   *
   * @param quick whether all sizes and times are minimal
   * @param directory where durable topics are stored
   */
  Suite(boolean quick, Path directory, Runner runner) {
    this.runner = runner;
    this.quick = quick;
    this.directory = directory;
  }

  /** Returns the longest warm-up of a system. Users do not wait for the JIT compiler either. */
  int warmUpSeconds() {
    return quick ? 1 : 30;
  }

  List<Run> runs() {
    return List.of(
        handshakes("quic", "quic", "QUIC"),
        handshakes("noise", "tcp", "TCP"),
        requests(),
        transfer("noise", "Noise", 1_024, Target.ratio(1.1), 24),
        transfer("tls", "TLS", 512, AS_FAST, 16),
        transfer("quic", "QUIC", 512, Target.ratio(1.1), 32),
        wan(),
        memory(),
        busThroughput(128, "128", "128 B"),
        busThroughput(1 << 10, "1k", "1 KiB"),
        busThroughput(16 << 10, "16k", "16 KiB"),
        busLatency(),
        fleet("far", "1 KiB over 80 ms", "--bytes 1024 --round-trip-ms 80", 1, WITH_ZENOH),
        fleet(
            "far-random",
            "1 KiB over 80 ms, incompressible",
            "--bytes 1024 --round-trip-ms 80 --incompressible",
            1,
            NATS),
        fleet("topics", "512 B on 200 topics", "--bytes 512 --topics 200", 1.2, WITH_ZENOH),
        fleet(
            "topics-random",
            "512 B on 200 topics, incompressible",
            "--bytes 512 --topics 200 --incompressible",
            1.2,
            NATS),
        fleet("awaiting", "512 B, awaited by 32 threads", "--bytes 512 --awaiting 32", 1, NATS),
        fleet(
            "sites",
            "512 B to three data centres",
            "--bytes 512 --data-centres 3 --subscribers 5",
            1,
            NATS),
        everydayRate(),
        calls(),
        durable(1, "one copy"),
        durable(3, "three copies"));
  }

  private Run handshakes(String transport, String name, String title) {
    return inRounds("handshake --transport " + transport, PEERS, 34)
        .with(
            "handshake-" + name,
            title + " handshakes",
            PeerWorkloads.HANDSHAKES,
            PER_SECOND,
            AS_FAST);
  }

  private Run requests() {
    return inRounds("request", PEERS, 34)
        .with("request-p50", "Single request, p50", Metric.P50, MICROS, AS_FAST)
        .with("request-p99", "Single request, p99", Metric.P99, MICROS, AS_FAST);
  }

  private Run transfer(String transport, String title, int mib, Target target, int seconds) {
    return inRounds(transport + " --mib " + (quick ? 8 : mib), PEERS, seconds)
        .with(
            "first-" + transport,
            "First transfer of a process, " + title,
            PeerWorkloads.COLD,
            GBPS,
            Target.ratio(0.85))
        .with(
            "substream-" + transport, "One substream, " + title, PeerWorkloads.GBPS, GBPS, target);
  }

  private Run wan() {
    return inRounds("wan --mib " + (quick ? 1 : 256), List.of(Rival.NETTY), 36)
        .with(
            "substream-wan",
            "One substream over 63 ms",
            PeerWorkloads.GBPS,
            GBPS,
            Target.ratio(0.85));
  }

  /** The warm-up of this benchmark opens 500 connections, and its round adds to them. */
  private Run memory() {
    int connections = quick ? 10 : 500;
    String title =
        "Resident memory, " + SuiteReport.number(500 + connections) + " idle connections";
    List<String> options = words("idle --connections " + connections + " --rounds 1");
    return new Run(LIBP2P, options, PEERS, expected(15), List.of())
        .with("memory", title, PeerWorkloads.RESIDENT, "MiB", new Target.Absolute(150));
  }

  private Run busThroughput(int bytes, String name, String size) {
    Target target = Target.of(new BusWorkload(Kind.THROUGHPUT, bytes, 1), Metric.RATE);
    return bus("--subscribers 1 --only throughput --bytes " + bytes, WITH_PEKKO)
        .with("bus-" + name, "Events of " + size, Metric.RATE, PER_SECOND, target);
  }

  private Run busLatency() {
    var workload = new BusWorkload(Kind.LATENCY, BusWorkload.LATENCY_BYTES, 1);
    return bus("--subscribers 1 --only latency", WITH_PEKKO)
        .with("bus-p50", "Event latency, p50", Metric.P50, MICROS, Target.of(workload, Metric.P50))
        .with("bus-p99", "Event latency, p99", Metric.P99, MICROS, Target.of(workload, Metric.P99));
  }

  /**
   * The window holds several round trips at the rate of any system, and the heap holds the window.
   */
  private Run fleet(String name, String title, String traffic, double target, List<Rival> rivals) {
    String options = traffic.contains("--subscribers") ? traffic : traffic + " --subscribers 1";
    return bus("--only throughput --window-mib 64 --subscriber-heap-mib 1024 " + options, rivals)
        .with("bus-" + name, title, Metric.RATE, PER_SECOND, Target.ratio(target));
  }

  private Run everydayRate() {
    String title = "3,000 a second on 50 topics, ";
    return bus("--subscribers 1 --only latency --topics 50 --rate 3000", WITH_ZENOH)
        .with("bus-everyday-cpu", title + "CPU per event", Metric.CPU, MICROS, Target.ratio(0.9))
        .with("bus-everyday-p50", title + "p50", Metric.P50, MICROS, AS_FAST)
        .with("bus-everyday-p99", title + "p99", Metric.P99, MICROS, Target.ratio(0.5));
  }

  private Run calls() {
    return new Run(
            CALLS,
            timed("rpc --in-flight 64"),
            List.of(Rival.NATS, Rival.GRPC),
            repeated(44, 1),
            List.of())
        .with("rpc-rate", "Calls, 64 in flight", Metric.CALL_RATE, PER_SECOND, AS_FAST)
        .with("rpc-p50", "Call latency, p50", Metric.P50, MICROS, AS_FAST)
        .with("rpc-p99", "Call latency, p99", Metric.P99, MICROS, AS_FAST);
  }

  private Run durable(int copies, String title) {
    String workloads = "durable --only throughput,latency,catch-up --rival-sync always --copies ";
    var options = new ArrayList<>(timed(workloads + copies + (quick ? " --backlog-mib 4" : "")));
    options.addAll(List.of("--directory", directory.toString()));
    int seconds = quick ? 3 * QUICK_S : repeated(145, 2);
    String name = "durable-" + copies;
    Function<Metric, Target> target =
        metric -> Target.of(new DurableSeries(copies, Set.of(), true), metric);
    Metric catchUp = DurableWorkload.CATCH_UP_RATE;
    return new Run(DURABLE, options, List.of(Rival.JETSTREAM, Rival.KAFKA), seconds, List.of())
        .with(
            name + "-rate",
            "Stored events, " + title,
            Metric.RATE,
            PER_SECOND,
            target.apply(Metric.RATE))
        .with(
            name + "-p50",
            "Acknowledgement p50, " + title,
            Metric.P50,
            MICROS,
            target.apply(Metric.P50))
        .with(
            name + "-p99",
            "Acknowledgement p99, " + title,
            Metric.P99,
            MICROS,
            target.apply(Metric.P99))
        .with(name + "-catch-up", "Catch-up, " + title, catchUp, "MiB/s", target.apply(catchUp));
  }

  private Run inRounds(String options, List<Rival> rivals, int seconds) {
    String rounds = " --rounds " + (quick ? 1 : 5) + " --warm-up " + warmUpSeconds();
    return new Run(LIBP2P, words(options + rounds), rivals, expected(seconds), List.of());
  }

  private Run bus(String options, List<Rival> rivals) {
    return new Run(BUS, timed("bus " + options), rivals, repeated(45, 1), List.of());
  }

  private List<String> timed(String options) {
    String times = " --seconds " + (quick ? 1 : 10) + " --warm-up " + warmUpSeconds();
    return words(options + times + " " + (quick ? "--runs 1" : runner.options()));
  }

  /** Returns the duration of all runs of a system, given that of one with a number of warm-ups. */
  private int repeated(int seconds, int warmUps) {
    int longS = runner.longWarmUpS();
    int longRun = longS == 0 ? 0 : seconds + warmUps * (longS - warmUpSeconds());
    return expected(runner.runs.get() * seconds + longRun);
  }

  private int expected(int seconds) {
    return quick ? QUICK_S : seconds;
  }

  private static List<String> words(String text) {
    return List.of(text.split(" "));
  }
}
