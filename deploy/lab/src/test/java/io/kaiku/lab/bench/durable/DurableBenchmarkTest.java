package io.kaiku.lab.bench.durable;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.LabProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the whole benchmark briefly. It needs Go and Maven, unless the rivals are in the cache. */
@Tag("long")
class DurableBenchmarkTest {
  @Test
  @Timeout(900)
  void everySystemStoresEveryEventAndNoDataIsLeft(@TempDir Path logs, @TempDir Path data)
      throws IOException {
    String command =
        "bench durable --runs 1 --against nats,kafka --rival-sync always --copies 3 --topics 3"
            + " --event-ids 2 --seconds 1 --warm-up 0 --backlog-mib 4 --store-mib 10"
            + " --jvm-option=-XX:TieredStopAtLevel=1 --json --directory "
            + data;
    JsonNode figures = LabProcess.json(logs, command).path("figures");

    assertThat(figures.findValuesAsText("figure"))
        .contains(
            "catchUpMiBPerSecond",
            "concurrentEventsPerSecond",
            "eventsPerSecond",
            "p99Micros",
            "restartMillis");
    for (String system : List.of("kaiku", "nats", "kafka")) {
      assertThat(figures.findValues(system))
          .hasSizeGreaterThanOrEqualTo(7)
          .allMatch(value -> value.asDouble() > 0);
    }
    assertThat(figures.findValues("target")).hasSize(4);
    assertThat(data).isEmptyDirectory();
  }

  @Test
  @Timeout(600)
  void aGroupIsMeasuredAcrossSitesAndWhenIdle(@TempDir Path logs) throws IOException {
    String command =
        "bench durable --runs 1 --only other-site,idle --seconds 1 --warm-up 0 --small-keepers"
            + " --jvm-option=-XX:TieredStopAtLevel=1 --json";
    JsonNode figures = LabProcess.json(logs, command).path("figures");

    assertThat(figures.findValuesAsText("figure"))
        .containsExactly(
            "otherSiteRoundTrips",
            "otherSiteQuietRoundTrips",
            "idleCpuPercent",
            "idleBytesPerSecond",
            "idleHeapMiB");
  }
}
