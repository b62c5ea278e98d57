package io.kaiku.lab.bench.libp2p;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/**
 * Benchmarks gossipsub. One of a contender's two processes signs messages, and the other does not.
 */
@Command(
    name = "gossip",
    description =
        "Gossipsub among 20 peers in one process, each with 10 connections, that publish in turn:"
            + " CPU time per delivery with 32 messages in flight, and latency at 100 messages/s.")
public final class GossipBenchmark extends PeerBenchmark {
  static final int PEERS = 20;
  private static final int RATE = 100;

  /**
   * Peer {@code i} dials peer {@code i + offset} for each of these offsets, modulo the number of
   * peers.
   */
  private static final List<Integer> OFFSETS = List.of(1, 2, 4, 7, 9);

  private final Supplier<List<Integer>> sizes =
      options.numbers("--bytes", "128,1024,65536", 16, 512 << 10).help("Payload sizes");

  GossipBenchmark() {
    super("noise");
  }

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
              : Math.clamp((16 << 20) / bytes, 40, participant.name.equals("js") ? 200 : 1_000);
      JsonNode result = worker(participant).execute("spread", bytes, count, rate);
      int lost = count * (PEERS - 1) - result.path("deliveries").asInt();
      if (lost > 0) {
        System.err.println(
            "kaiku: " + participant.name + " missed " + lost + " deliveries of " + this);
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
  CpuAffinity cores() {
    return CpuAffinity.unpinned("processes are not pinned: they run one at a time, on all cores");
  }

  @Override
  public List<Metric> metrics() {
    return loads().stream().flatMap(load -> load.metrics().stream()).toList();
  }

  @Override
  void prepare(Participant participant, Figures figures) {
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
  }

  @Override
  void work(Participant participant, Figures figures) {
    for (Load load : loads()) {
      List<Metric> metrics = load.metrics();
      var micros = SampleSeries.microsOf(load.publish(participant, RATE));
      double before = load.worker(participant).cpuSeconds();
      JsonNode result = load.publish(participant, 0);
      double deliveries = result.path("deliveries").asDouble();
      figures.put(
          metrics.get(0), 1e6 * (load.worker(participant).cpuSeconds() - before) / deliveries);
      figures.put(metrics.get(1), micros.percentile(50) / 1e3);
      figures.put(metrics.get(2), micros.percentile(99) / 1e3);
      if (result.has("duplicates")) {
        figures.put(metrics.get(3), result.path("duplicates").asDouble() / deliveries);
      }
    }
  }

  private List<Load> loads() {
    return sizes.get().stream()
        .flatMap(bytes -> Stream.of(new Load(bytes, true), new Load(bytes, false)))
        .toList();
  }
}
