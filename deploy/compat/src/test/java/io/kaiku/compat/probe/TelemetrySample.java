package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.telemetry.AggregatorDescriptor;
import io.kaiku.telemetry.TelemetryAggregator;
import io.kaiku.telemetry.TelemetryReporter;
import io.kaiku.telemetry.TelemetryResult;
import io.kaiku.telemetry.TelemetryTask;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * A task, and the data directories of its reporters and aggregators. The leader has a result, and
 * sealed reports that it has not yet verified with the helper.
 */
record TelemetrySample(Path directory) implements Samples.Sample {
  private static final String LEADER_ADDRESS = "/memory/7101";
  private static final String HELPER_ADDRESS = "/memory/7102";

  @Override
  public void write() throws Exception {
    TelemetryTask task =
        TelemetryTask.builder(
                "queue-depth",
                describe("leader", LEADER_ADDRESS),
                describe("helper", HELPER_ADDRESS))
            .bounds(0, 10)
            .period(Duration.ofSeconds(4))
            .minBatch(2)
            .build();
    Files.writeString(directory.resolve("queue-depth.task"), task.text());
    try (Peer leaderPeer = start("leader", LEADER_ADDRESS);
        Peer first = start("first-reporter", "/memory/0");
        Peer second = start("second-reporter", "/memory/0");
        var leader = TelemetryAggregator.start(leaderPeer, List.of(task))) {
      try (Peer helperPeer = start("helper", HELPER_ADDRESS)) {
        TelemetryAggregator.start(helperPeer, List.of(task));
        TelemetryReporter.builder(first).number(task, () -> 5).start();
        TelemetryReporter.builder(second).number(task, () -> 50).start();
        awaitUntil(
            () -> leader.results(task).stream().anyMatch(result -> result.withheld().isEmpty()));
      }
      awaitUntil(() -> leader.pendingReports(task) >= 4);
    }
  }

  private AggregatorDescriptor describe(String role, String address) throws IOException {
    var descriptor =
        AggregatorDescriptor.of(
            Keys.plain(directory.resolve(role + ".key")).loadOrCreate(), address);
    Files.writeString(directory.resolve(role + ".key.pub"), descriptor + "\n");
    return descriptor;
  }

  @Override
  public void read() throws Exception {
    TelemetryTask task = TelemetryTask.read(directory.resolve("queue-depth.task"));
    found(
        "telemetry task", task.id(), task.metric(), task.buckets(), task.period(), task.epsilon());
    found(
        "telemetry leader", AggregatorDescriptor.read(directory.resolve("leader.key.pub")).peer());
    try (Peer leaderPeer = start("leader", LEADER_ADDRESS);
        Peer helperPeer = start("helper", HELPER_ADDRESS);
        Peer reporter = start("first-reporter", "/memory/0")) {
      // A helper that had lost its state would refuse the periods that are pending.
      TelemetryAggregator.start(helperPeer, List.of(task));
      try (var leader = TelemetryAggregator.start(leaderPeer, List.of(task))) {
        awaitUntil(() -> leader.pendingReports(task) == 0);
        List<TelemetryResult> results = leader.results(task);
        results.forEach(
            result ->
                found(
                    "telemetry period",
                    result.start(),
                    result.reports(),
                    result.rejected(),
                    result.withheld().isEmpty() ? "released" : "withheld"));
        // The later results are computed now, with new noise.
        found("telemetry counts", results.getLast().counts());
      }
      TelemetryReporter.builder(reporter).number(task, () -> 5).start().close();
    }
  }

  private Peer start(String role, String address) {
    return Peer.builder()
        .listen(address)
        .config("kaiku.streams.overlay = off")
        .keyFile(directory.resolve(role + ".key"))
        .dataFolder(directory.resolve(role))
        .startBlocking();
  }
}
