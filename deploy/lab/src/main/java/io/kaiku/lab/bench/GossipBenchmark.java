package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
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

/**
 * Benchmarks gossipsub. One of a contender's two processes signs messages, and the other does not.
 */
@Command(
    name = "gossip",
    description =
        "Gossipsub among 20 peers in one process, each with 10 connections, that publish in turn:"
            + " CPU time per delivery with 32 messages in flight, and latency at 100 messages/s.")
final class GossipBenchmark extends Benchmark {
  static final int PEERS = 20;
  private static final int RATE = 100;

  /**
   * Peer {@code i} dials peer {@code i + offset} for each of these offsets, modulo the number of
   * peers.
   */
  private static final List<Integer> OFFSETS = List.of(1, 2, 4, 7, 9);

  @Option(
      names = "--bytes",
      split = ",",
      paramLabel = "N",
      defaultValue = "128,1024,65536",
      description = "Payload sizes (default: ${DEFAULT-VALUE}).")
  private List<Integer> sizes = new ArrayList<>();

  private record Load(int bytes, boolean signed) {
    Metric metric(String name, String unit) {
      return new Metric(
          name + (signed ? "Signed" : "Unsigned") + bytes,
          unit + ", " + bytes + " B " + (signed ? "signed" : "unsigned"),
          false);
    }

    List<Metric> metrics() {
      return List.of(
          metric("cpuMicros", "µs CPU per delivery"),
          metric("p50Millis", "ms p50"),
          metric("p99Millis", "ms p99"),
          metric("duplicates", "duplicates per delivery"));
    }

    WorkerProcess worker(Participant participant) {
      return signed ? participant.server : participant.client;
    }

    /**
     * Publishes a batch of messages and warns of lost deliveries, which the results do not include.
     */
    JsonNode publish(Participant participant, int rate) {
      int count =
          rate > 0
              ? 2 * RATE
              : Math.clamp(
                  (16 << 20) / bytes, 40, participant.contender.name().equals("js") ? 200 : 1_000);
      JsonNode result = worker(participant).execute("spread " + bytes + ' ' + count + ' ' + rate);
      int lost = count * (PEERS - 1) - result.path("deliveries").asInt();
      if (lost > 0) {
        System.err.println(
            "kaiku: "
                + participant.contender.name()
                + " missed "
                + lost
                + " deliveries of "
                + this);
      }
      return result;
    }
  }

  /** Returns the connection graph, which is the same for all contenders. */
  static String edges() {
    return OFFSETS.stream()
        .flatMap(
            offset ->
                IntStream.range(0, PEERS).mapToObj(from -> from + "-" + (from + offset) % PEERS))
        .collect(Collectors.joining(" "));
  }

  @Override
  void validate(CommandSpec command) {
    sizes.forEach(bytes -> OptionChecks.check(command, "--bytes", bytes, 16, 512 << 10));
  }

  @Override
  CpuAffinity cores() {
    return CpuAffinity.unpinned("processes are not pinned: they run one at a time, on all cores");
  }

  @Override
  List<Metric> metrics() {
    return loads().stream().flatMap(load -> load.metrics().stream()).toList();
  }

  @Override
  Map<Metric, Double> warmUp(Participant participant) {
    participant.server.execute("mesh sign " + edges());
    participant.client.execute("mesh nosign " + edges());
    // Warm up at a low rate too: threads that park between messages run different code than busy
    // ones.
    repeatUntilSteady(
        () ->
            loads()
                .forEach(
                    load -> {
                      load.publish(participant, 0);
                      if (load.bytes <= 1_024) {
                        load.publish(participant, 3 * RATE);
                      }
                    }));
    return Map.of();
  }

  @Override
  Map<Metric, Double> round(Participant participant) {
    Map<Metric, Double> measured = new LinkedHashMap<>();
    for (Load load : loads()) {
      List<Metric> metrics = load.metrics();
      long[] nanos =
          StreamSupport.stream(
                  load.publish(participant, RATE).path("eachNanos").spliterator(), false)
              .mapToLong(JsonNode::asLong)
              .sorted()
              .toArray();
      double before = load.worker(participant).cpuSeconds();
      JsonNode result = load.publish(participant, 0);
      double deliveries = result.path("deliveries").asDouble();
      measured.put(
          metrics.get(0), 1e6 * (load.worker(participant).cpuSeconds() - before) / deliveries);
      measured.put(metrics.get(1), nanos[nanos.length / 2] / 1e6);
      measured.put(metrics.get(2), nanos[nanos.length * 99 / 100] / 1e6);
      if (result.has("duplicates")) {
        measured.put(metrics.get(3), result.path("duplicates").asDouble() / deliveries);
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
