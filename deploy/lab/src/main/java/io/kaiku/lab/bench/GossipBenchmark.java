package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** Measures gossipsub. Of a contender's two processes one signs and one does not. */
@Command(
    name = "gossip",
    description =
        "20 peers in one process, each connected with 10, publish in turn: the CPU that a delivery"
            + " takes with 32 messages under way, and its latency at 100 messages a second.")
final class GossipBenchmark extends Benchmark {
  static final int PEERS = 20;
  private static final int RATE = 100;

  /** Each dials those so many places on. */
  private static final List<Integer> STEPS = List.of(1, 2, 4, 7, 9);

  @Option(
      names = "--bytes",
      split = ",",
      paramLabel = "N",
      defaultValue = "128,1024,65536",
      description = "Sizes of payload (default: ${DEFAULT-VALUE}).")
  private List<Integer> sizes = new ArrayList<>();

  private record Load(int bytes, boolean signed) {
    Figure figure(String name, String unit) {
      return new Figure(
          name + (signed ? "Signed" : "Unsigned") + bytes,
          unit + ", " + bytes + " B " + (signed ? "signed" : "unsigned"),
          false);
    }

    List<Figure> figures() {
      return List.of(
          figure("cpuMicros", "us of CPU a delivery"),
          figure("p50Millis", "ms at the median"),
          figure("p99Millis", "ms at p99"),
          figure("duplicates", "copies beyond the first"));
    }

    WorkerProcess of(Side side) {
      return signed ? side.server : side.client;
    }

    /** Says so if some are lost: the figures are of those that came. */
    JsonNode spread(Side side, int rate) {
      int count =
          rate > 0
              ? 2 * RATE
              : Math.clamp((16 << 20) / bytes, 40, side.who.name().equals("js") ? 200 : 1_000);
      JsonNode took = of(side).ask("spread " + bytes + ' ' + count + ' ' + rate);
      int lost = count * (PEERS - 1) - took.path("deliveries").asInt();
      if (lost > 0) {
        System.err.println(
            "kaiku: " + side.who.name() + " has missed " + lost + " deliveries of " + this);
      }
      return took;
    }
  }

  /** The same graph for all. */
  static String edges() {
    return STEPS.stream()
        .flatMap(
            step -> IntStream.range(0, PEERS).mapToObj(from -> from + "-" + (from + step) % PEERS))
        .collect(Collectors.joining(" "));
  }

  @Override
  void check(CommandSpec command) {
    sizes.forEach(bytes -> OptionChecks.check(command, "--bytes", bytes, 16, 512 << 10));
  }

  @Override
  CpuAffinity cores() {
    return CpuAffinity.any("each process has all cores, and they take turns");
  }

  @Override
  List<Figure> figures() {
    return loads().stream().flatMap(load -> load.figures().stream()).toList();
  }

  @Override
  Map<Figure, Double> warmUp(Side side) {
    side.server.ask("mesh sign " + edges());
    side.client.ask("mesh nosign " + edges());
    // Threads that fall asleep between messages run other code than busy ones.
    warm(
        () ->
            loads()
                .forEach(
                    load -> {
                      load.spread(side, 0);
                      if (load.bytes <= 1_024) {
                        load.spread(side, 3 * RATE);
                      }
                    }));
    return Map.of();
  }

  @Override
  Map<Figure, Double> round(Side side) {
    Map<Figure, Double> measured = new LinkedHashMap<>();
    for (Load load : loads()) {
      List<Figure> figures = load.figures();
      long[] nanos =
          StreamSupport.stream(load.spread(side, RATE).path("eachNanos").spliterator(), false)
              .mapToLong(JsonNode::asLong)
              .sorted()
              .toArray();
      double before = load.of(side).cpuSeconds();
      JsonNode took = load.spread(side, 0);
      double deliveries = took.path("deliveries").asDouble();
      measured.put(figures.get(0), 1e6 * (load.of(side).cpuSeconds() - before) / deliveries);
      measured.put(figures.get(1), nanos[nanos.length / 2] / 1e6);
      measured.put(figures.get(2), nanos[nanos.length * 99 / 100] / 1e6);
      if (took.has("duplicates")) {
        measured.put(figures.get(3), took.path("duplicates").asDouble() / deliveries);
      }
    }
    return measured;
  }

  private List<Load> loads() {
    return sizes.stream()
        .flatMap(bytes -> Stream.of(new Load(bytes, true), new Load(bytes, false)))
        .toList();
  }
}
