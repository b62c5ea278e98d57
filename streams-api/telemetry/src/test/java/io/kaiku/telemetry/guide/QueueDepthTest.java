package io.kaiku.telemetry.guide;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.Identity;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.telemetry.AggregatorDescriptor;
import io.kaiku.telemetry.TelemetryAggregator;
import io.kaiku.telemetry.TelemetryReporter;
import io.kaiku.telemetry.TelemetryResult;
import io.kaiku.telemetry.TelemetryTask;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The examples of the page on private telemetry. */
class QueueDepthTest {
  @TempDir Path directory;

  @Test
  void applicationsReportTheirOwnMetrics() throws Exception {
    try (Peer leaderPeer = start("leader");
        Peer helperPeer = start("helper")) {
      AggregatorDescriptor leader = describe("leader", leaderPeer);
      AggregatorDescriptor helper = describe("helper", helperPeer);
      Duration period = Duration.ofSeconds(1);
      Path file = directory.resolve("queue-depth.task");

      TelemetryTask task =
          TelemetryTask.builder("queue-depth", leader, helper)
              .bounds(0, 10, 100)
              .period(period)
              .minBatch(2)
              .epsilon(10)
              .build();
      Files.writeString(file, task.text());

      TelemetryAggregator aggregator = TelemetryAggregator.start(leaderPeer, List.of(task));
      var unusedHelper = TelemetryAggregator.start(helperPeer, List.of(task));
      List<TelemetryReporter> reporters =
          List.of(
              report(leaderPeer, file, List.of("a", "b")), report(helperPeer, file, List.of("c")));
      // With this epsilon, the noise leaves most histograms exact.
      Map<String, Long> truth =
          Map.of("<= 0", 0L, "<= 10", 2L, "<= 100", 0L, "> 100", 0L, "unknown", 0L);
      TelemetryResult exact =
          Wait.present(
              "an exact result",
              () ->
                  aggregator.results(task).stream()
                      .filter(one -> one.counts().equals(truth))
                      .findAny());
      reporters.forEach(TelemetryReporter::close);

      assertThat(exact.reports()).isEqualTo(2);
      assertThat(exact.withheld()).isEmpty();
    }
  }

  private static TelemetryReporter report(Peer peer, Path file, List<String> queue) {
    TelemetryReporter reporter =
        TelemetryReporter.builder(peer).number(TelemetryTask.read(file), queue::size).start();
    return reporter;
  }

  private Peer start(String name) {
    return Peer.builder()
        .open()
        .dataFolder(directory.resolve(name))
        .listen("127.0.0.1:0")
        .startBlocking();
  }

  private AggregatorDescriptor describe(String name, Peer peer) {
    Identity key = Keys.plain(directory.resolve(name).resolve("key")).load();
    return AggregatorDescriptor.of(key, peer.addresses().getFirst().toString());
  }
}
