package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.faults.Participant;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Measures a replicated topic beside one without sites and beside JetStream's sources. The first
 * round is a warm-up.
 */
final class ReplicatedSpeed {
  private static final int ROUND_TRIP_MS = 80;

  private static final int RATE = 200;
  private static final Duration SAMPLE = Duration.ofSeconds(5);

  private final ReplicatedCluster cluster;
  private final Map<String, List<Double>> figures = new LinkedHashMap<>();

  /** Records cross as they were published, so their size decides the cost of an event. */
  private enum Backlog {
    BURST("a backlog of full batches", "burst", 300_000),
    TRICKLE("a backlog of single events", "singly", 60_000);

    final String text;
    final String command;
    final int events;

    Backlog(String text, String command, int events) {
      this.text = text;
      this.command = command;
      this.events = events;
    }
  }

  ReplicatedSpeed(ReplicatedCluster cluster) {
    this.cluster = cluster;
  }

  void measure(int rounds) {
    cluster.start();
    cluster.execute(cluster.keepersIn("eu").getFirst(), "keeper declare local");

    Lab.sh("\"$LAB\" delay " + ROUND_TRIP_MS / 2);
    cluster.startNats("eu", new SourceProcess.Setup("eu", ""));
    cluster.startNats(
        "us",
        new SourceProcess.Setup(
            "us", cluster.network.outerHostOf(cluster.network.nodesIn("eu").getLast())));
    repeat(rounds, this::measureBacklogs);
    cluster.execute("us", "timed arrivals");
    repeat(rounds, this::measureLatencies);
    Lab.sh("\"$LAB\" delay 0");
  }

  private void repeat(int rounds, Runnable round) {
    round.run();
    figures.clear();
    for (int i = 0; i < rounds; i++) {
      round.run();
    }
    figures.forEach(
        (name, values) ->
            System.out.println(
                "  "
                    + name
                    + ": "
                    + values.stream()
                        .map(value -> String.format(Locale.ROOT, "%.2f", value))
                        .collect(Collectors.joining(", "))));
  }

  private void put(String name, double value) {
    figures.computeIfAbsent(name, same -> new ArrayList<>()).add(value);
  }

  private void measureLatencies() {
    double plain = sample("eu", "local").at("/acknowledgements/p50").asDouble();
    cluster.execute("us", "timed latencies");
    double replicated =
        sample("eu", Participant.DURABLE_TOPIC).at("/acknowledgements/p50").asDouble();
    double arrival = cluster.execute("us", "timed latencies").at("/arrivals/p50").asDouble();
    put("median acknowledgement without sites, in ms", plain / 1e6);
    put("the same with sites, as a ratio (target 1.2)", replicated / plain);
    put(
        "round trips until the median event is handled in us (target 1.4)",
        arrival / 1e6 / ROUND_TRIP_MS);
  }

  private JsonNode sample(String site, String topic) {

    cluster.execute(site, "timed latencies");
    cluster.execute(site, "timed rate " + topic + " " + RATE);
    cluster.hold(SAMPLE);
    cluster.execute(site, "timed drain");
    return cluster.execute(site, "timed latencies");
  }

  private void measureBacklogs() {
    put("events a second of a new source of JetStream", measureSource(false));
    put("events a second of a source of JetStream after a cut", measureSource(true));
    for (Backlog backlog : Backlog.values()) {
      put(
          "events a second of " + backlog.text,
          rateOf("us", build(backlog), backlog.events, () -> {}));

      double quiet = sample("us", Participant.DURABLE_TOPIC).at("/acknowledgements/p99").asDouble();
      long before = build(backlog);
      cluster.execute("us", "timed rate " + Participant.DURABLE_TOPIC + " " + RATE);
      double busy =
          rateOf("us", before, backlog.events, () -> cluster.execute("us", "timed latencies"));
      double loaded =
          cluster.execute("us", "timed latencies").at("/acknowledgements/p99").asDouble();
      cluster.execute("us", "timed drain");
      cluster.await("us has caught up", () -> cluster.statusAt("eu").path("siteLag").asLong() == 0);
      put("events a second of " + backlog.text + " beside local events", busy);
      put("p99 of acknowledgements before " + backlog.text + ", in ms", quiet / 1e6);
      put("p99 beside " + backlog.text + ", as a ratio (target 2)", loaded / quiet);
    }
  }

  /** After a cut, the rate includes the seconds in which TCP regains its own, as Kaiku's does. */
  private double measureSource(boolean isCut) {
    int events = Backlog.BURST.events;
    cluster.execute("eu-nats", "create orders");
    cluster.execute("eu-nats", "fill orders 1 " + TimedPart.EVENT_BYTES);
    if (isCut) {
      cluster.execute("us-nats", "source orders");
      awaitStored("us-nats", 1);
      cluster.setCut("us", true);
    }
    cluster.execute("eu-nats", "fill orders " + events + " " + TimedPart.EVENT_BYTES);
    if (isCut) {
      cluster.setCut("us", false);
    } else {
      cluster.execute("us-nats", "source orders");
    }
    double rate = rateOf("us-nats", 1, events, () -> {});
    cluster.execute("us-nats", "delete orders");
    cluster.execute("eu-nats", "delete orders");
    return rate;
  }

  /** Publishes in eu during a cut, and returns how many events us had before. */
  private long build(Backlog backlog) {
    cluster.setCut("us", true);
    cluster.execute("eu", "timed " + backlog.command + " " + backlog.events);
    cluster.execute("eu", "timed drain");
    long stored = cluster.statusAt("us").path("stored").asLong();
    cluster.setCut("us", false);
    return stored;
  }

  /** Returns the events a second after the first twentieth, so that reconnecting is not timed. */
  private double rateOf(String process, long before, int events, Runnable onStart) {
    JsonNode first = awaitStored(process, before + events / 20);
    onStart.run();
    JsonNode last = awaitStored(process, before + events);
    return (last.path("stored").asDouble() - first.path("stored").asDouble())
        * 1e9
        / (last.path("nanos").asLong() - first.path("nanos").asLong());
  }

  private JsonNode awaitStored(String process, long events) {
    cluster.await(
        process + " has " + events + " events",
        () -> cluster.statusAt(process).path("stored").asLong() >= events);
    return cluster.on(process).state().path("status");
  }
}
