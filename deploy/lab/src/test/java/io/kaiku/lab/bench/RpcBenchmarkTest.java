package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.LabProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class RpcBenchmarkTest {
  @Test
  void everySystemAnswersEveryCall(@TempDir Path directory) throws IOException {
    String command =
        "bench rpc --runs 1 --against nats,grpc --in-flight 8 --seconds 1 --warm-up 1 --json";
    JsonNode figures = LabProcess.json(directory, command).path("figures");

    for (String system : List.of("kaiku", "nats", "grpc")) {
      assertThat(figures.findValues(system)).hasSize(3).allMatch(value -> value.asLong() > 0);
    }
    assertThat(figures.findValues("ratio")).hasSize(3);
  }

  @Test
  void entitiesAnswerEveryCall(@TempDir Path directory) throws IOException {
    String command =
        "bench rpc --runs 1 --entities 1000 --against pekko --in-flight 8 --seconds 1 --warm-up 1"
            + " --json";

    JsonNode figures = LabProcess.json(directory, command).path("figures");

    for (String system : List.of("kaiku", "unkeyed", "pekko")) {
      assertThat(figures.findValues(system)).hasSize(3).allMatch(value -> value.asLong() > 0);
    }
  }

  @Test
  void measuresTheCostOfOpenTelemetry(@TempDir Path directory) throws IOException {
    String command =
        "bench rpc --runs 1 --observer opentelemetry --in-flight 8 --seconds 2 --warm-up 1 --json";
    JsonNode kept = LabProcess.json(directory, command).at("/figures/1");

    assertThat(kept.path("figure").asText()).isEqualTo("observedPercent");
    assertThat(kept.path("kaiku").asLong()).isPositive();
  }

  @Test
  void callsCrossTheLinkBetweenBorderNodesAndGateways(@TempDir Path directory) throws IOException {
    String command =
        "bench rpc --runs 1 --against nats --border --round-trip-ms 80 --in-flight 8 --seconds 1"
            + " --warm-up 1 --json";
    JsonNode figures = LabProcess.json(directory, command).path("figures");
    JsonNode median = figures.path(1);

    // Load can only lengthen the delay that the proxy adds.
    assertThat(List.of("kaiku", "nats")).allMatch(system -> median.path(system).asLong() >= 80_000);
    assertThat(figures.findValuesAsText("figure"))
        .endsWith("senderCpuMicros", "bordersCpuMicros", "receiversCpuMicros");
  }
}
