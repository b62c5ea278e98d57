package io.kaiku.lab.bench.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.LabProcess;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterBenchmarkTest {

  @Test
  @Tag("long")
  void aClusterDeliversEveryEventAndReportsOnlyWhileItIsWatched(@TempDir Path directory)
      throws IOException {
    String command = "bench cluster --peers 12 --seconds 3 --warm-up 0 --json";
    JsonNode cluster = LabProcess.json(directory, command).path("clusters").path(0);

    assertThat(cluster.path("deliveries").asLong()).isEqualTo(12 * (12 + 30 + 50 + 30));
    assertThat(cluster.path("responding").asInt()).isEqualTo(12);
    assertThat(cluster.at("/phases/1/sent/heads/bytesPerSecond/mean").asDouble()).isPositive();
    assertThat(cluster.at("/phases/1/sent/overlay/bytesPerSecond/max").asDouble(-1)).isZero();
    assertThat(cluster.at("/phases/2/sent/overlay/bytesPerSecond/mean").asDouble()).isPositive();
  }

  @Test
  void everyFaultFailsTheRun() {
    assertThat(ClusterBenchmark.failures(20, DeliveryFaults.NONE, 20, 20)).isEmpty();
    assertThat(ClusterBenchmark.failures(20, new DeliveryFaults(0, 1, 0), 19, 18))
        .containsExactly(
            "the events of 20 peers had faults: 0 missed, 1 duplicated, 0 reordered",
            "the overlay monitor had reports of 19 of 20 peers",
            "a call to all providers reached 18 of 20 peers");
  }
}
