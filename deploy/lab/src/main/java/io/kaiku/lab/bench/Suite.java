package io.kaiku.lab.bench;

import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.BusWorkload.Kind;
import io.kaiku.lab.bench.bus.BusSystem;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Defines the rows of {@code kaiku bench all}, their targets, and the runs that measure them. */
final class Suite {
  private static final String LIBP2P = "Substreams and connections";
  private static final String BUS = "Event bus";
  private static final String CALLS = "Calls";
  private static final String DURABLE = "Durable topics";

  private static final List<Rival> PEERS = List.of(Rival.GO, Rival.RUST);
  private static final List<Rival> NATS = List.of(Rival.NATS);
  private static final List<Rival> WITH_ZENOH = List.of(Rival.NATS, Rival.ZENOH);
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
    var rate = new Metric("perSecond", "per second", true);
    return new Run(
        LIBP2P,
        inRounds("handshake --transport " + transport),
        PEERS,
        expected(34),
        List.of(new Row("handshake-" + name, title + " handshakes", rate, AS_FAST)));
  }

  private Run requests() {
    return new Run(
        LIBP2P,
        inRounds("request"),
        PEERS,
        expected(34),
        List.of(
            new Row("request-p50", "Single request, p50", micros(BusWorkload.P50), AS_FAST),
            new Row("request-p99", "Single request, p99", micros(BusWorkload.P99), AS_FAST)));
  }

  private Run transfer(String transport, String title, int mib, Target target, int seconds) {
    return new Run(
        LIBP2P,
        inRounds(transport + " --mib " + (quick ? 8 : mib)),
        PEERS,
        expected(seconds),
        List.of(
            new Row(
                "first-" + transport,
                "First transfer of a process, " + title,
                gbps("gbpsCold"),
                Target.ratio(0.85)),
            new Row("substream-" + transport, "One substream, " + title, gbps("gbps"), target)));
  }

  private Run wan() {
    return new Run(
        LIBP2P,
        inRounds("wan --mib " + (quick ? 1 : 256)),
        List.of(Rival.NETTY),
        expected(36),
        List.of(
            new Row(
                "substream-wan", "One substream over 63 ms", gbps("gbps"), Target.ratio(0.85))));
  }

  /** The warm-up of this benchmark opens 500 connections, and its round adds to them. */
  private Run memory() {
    int connections = quick ? 10 : 500;
    return new Run(
        LIBP2P,
        words("idle --connections " + connections + " --rounds 1"),
        PEERS,
        expected(15),
        List.of(
            new Row(
                "memory",
                "Resident memory, " + SuiteReport.number(500 + connections) + " idle connections",
                new Metric("rssMebibytes", "MiB", false),
                new Target.Absolute(150))));
  }

  private Run busThroughput(int bytes, String name, String size) {
    var workload = new BusWorkload(Kind.THROUGHPUT, bytes, 1);
    return bus(
        "--only throughput --bytes " + bytes,
        new Row(
            "bus-" + name,
            "Events of " + size,
            perSecond(BusWorkload.RATE),
            busTarget(workload, BusWorkload.RATE)));
  }

  private Run busLatency() {
    var workload = new BusWorkload(Kind.LATENCY, BusWorkload.LATENCY_BYTES, 1);
    Metric p50 = BusWorkload.P50;
    Metric p99 = BusWorkload.P99;
    return bus(
        "--only latency",
        new Row("bus-p50", "Event latency, p50", micros(p50), busTarget(workload, p50)),
        new Row("bus-p99", "Event latency, p99", micros(p99), busTarget(workload, p99)));
  }

  private Run bus(String options, Row... rows) {
    return new Run(
        BUS,
        timed("bus --subscribers 1 " + options),
        List.of(Rival.NATS, Rival.PEKKO),
        repeated(45, 1),
        List.of(rows));
  }

  /**
   * The window holds several round trips at the rate of any system, and the heap holds the window.
   */
  private Run fleet(String name, String title, String traffic, double target, List<Rival> rivals) {
    String options = traffic.contains("--subscribers") ? traffic : traffic + " --subscribers 1";
    return new Run(
        BUS,
        timed("bus --only throughput --window-mib 64 --subscriber-heap-mib 1024 " + options),
        rivals,
        repeated(45, 1),
        List.of(new Row("bus-" + name, title, perSecond(BusWorkload.RATE), Target.ratio(target))));
  }

  private Run everydayRate() {
    String title = "3,000 a second on 50 topics, ";
    return new Run(
        BUS,
        timed("bus --subscribers 1 --only latency --topics 50 --rate 3000"),
        WITH_ZENOH,
        repeated(45, 1),
        List.of(
            new Row(
                "bus-everyday-cpu",
                title + "CPU per event",
                micros(BusWorkload.CPU),
                Target.ratio(0.9)),
            new Row("bus-everyday-p50", title + "p50", micros(BusWorkload.P50), AS_FAST),
            new Row(
                "bus-everyday-p99", title + "p99", micros(BusWorkload.P99), Target.ratio(0.5))));
  }

  private static Target busTarget(BusWorkload workload, Metric metric) {
    return new Target.Ratio(
        rival -> workload.target(metric, BusSystem.valueOf(rival.name())).orElseThrow());
  }

  private Run calls() {
    return new Run(
        CALLS,
        timed("rpc --in-flight 64"),
        List.of(Rival.NATS, Rival.GRPC),
        repeated(44, 1),
        List.of(
            new Row("rpc-rate", "Calls, 64 in flight", perSecond(RpcBenchmark.RATE), AS_FAST),
            new Row("rpc-p50", "Call latency, p50", micros(BusWorkload.P50), AS_FAST),
            new Row("rpc-p99", "Call latency, p99", micros(BusWorkload.P99), AS_FAST)));
  }

  private Run durable(int copies, String title) {
    var options =
        new ArrayList<>(
            timed(
                "durable --only throughput,latency,catch-up --rival-sync always --copies "
                    + copies
                    + (quick ? " --backlog-mib 4" : "")));
    options.addAll(List.of("--directory", directory.toString()));
    String name = "durable-" + copies;
    Metric catchUp = DurableWorkload.CATCH_UP_RATE;
    return new Run(
        DURABLE,
        options,
        List.of(Rival.JETSTREAM, Rival.KAFKA),
        quick ? 3 * QUICK_S : repeated(145, 2),
        List.of(
            new Row(
                name + "-rate",
                "Stored events, " + title,
                perSecond(BusWorkload.RATE),
                durableTarget(copies, BusWorkload.RATE)),
            new Row(
                name + "-p50",
                "Acknowledgement p50, " + title,
                micros(BusWorkload.P50),
                durableTarget(copies, BusWorkload.P50)),
            new Row(
                name + "-p99",
                "Acknowledgement p99, " + title,
                micros(BusWorkload.P99),
                durableTarget(copies, BusWorkload.P99)),
            new Row(
                name + "-catch-up",
                "Catch-up, " + title,
                withUnit(catchUp, "MiB/s"),
                durableTarget(copies, catchUp))));
  }

  private static Target durableTarget(int copies, Metric metric) {
    return new Target.Ratio(rival -> DurableResults.target(metric, copies, rival.label()));
  }

  private List<String> inRounds(String options) {
    return words(options + " --rounds " + (quick ? 1 : 5) + " --warm-up " + warmUpSeconds());
  }

  private List<String> timed(String options) {
    return words(
        options
            + " --seconds "
            + (quick ? 1 : 10)
            + " --warm-up "
            + warmUpSeconds()
            + " "
            + (quick ? "--runs 1" : runner.options()));
  }

  /** Returns the duration of all runs of a system, given that of one with a number of warm-ups. */
  private int repeated(int seconds, int warmUps) {
    int longRun =
        runner.longWarmUpS == 0 ? 0 : seconds + warmUps * (runner.longWarmUpS - warmUpSeconds());
    return expected(runner.runs * seconds + longRun);
  }

  private int expected(int seconds) {
    return quick ? QUICK_S : seconds;
  }

  private static List<String> words(String text) {
    return List.of(text.split(" "));
  }

  private static Metric gbps(String figure) {
    return new Metric(figure, "Gbit/s", true);
  }

  private static Metric micros(Metric metric) {
    return withUnit(metric, "µs");
  }

  private static Metric perSecond(Metric metric) {
    return withUnit(metric, "per second");
  }

  private static Metric withUnit(Metric metric, String unit) {
    return new Metric(metric.name(), unit, metric.higherIsBetter());
  }
}
