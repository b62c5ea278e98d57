package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.LabProcess;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the whole benchmark briefly. It needs Go, unless the NATS server is in the cache. */
@Tag("long")
class BusBenchmarkTest {
  @Test
  void everySystemDeliversEveryEvent(@TempDir Path directory) throws IOException {
    String command =
        "bench bus --runs 1 --against nats,pekko --bytes 1024 --subscribers 2 --seconds 3 --warm-up"
            + " 1 --jvm-option=-XX:TieredStopAtLevel=1 --json";

    JsonNode workloads = LabProcess.json(directory, command).path("workloads");

    assertThat(workloads.findValuesAsText("kind")).containsExactly("throughput", "latency");
    assertThat(workloads.findValues("eventsPerSecond"))
        .hasSize(3)
        .allMatch(rate -> rate.asDouble() > 0);
    assertThat(workloads.findValues("p50Micros"))
        .hasSize(3)
        .allMatch(micros -> micros.asDouble() > 0);
    assertThat(workloads.findValuesAsText("missed")).hasSize(6).containsOnly("0");
    assertThat(workloads.findValues("ratio")).hasSize(6);
  }

  @Test
  void eventsReachTwoDataCentresAlsoThroughGateways(@TempDir Path directory) throws IOException {
    String command =
        "bench bus --runs 1 --against nats --only throughput --bytes 512 --data-centres 2"
            + " --subscribers 3 --seconds 3 --warm-up 1 --jvm-option=-XX:TieredStopAtLevel=1"
            + " --json";
    assertThat(LabProcess.json(directory, command).findValuesAsText("missed"))
        .containsExactly("0", "0");
  }

  @Test
  void eventsCrossTheLinkBetweenBorderNodesAndGateways(@TempDir Path directory) throws IOException {
    String command =
        "bench bus --runs 1 --against nats --border --round-trip-ms 80 --incompressible --bytes"
            + " 1024 --subscribers 1 --seconds 3 --warm-up 1 --rate 200 --window-mib 1"
            + " --jvm-option=-XX:TieredStopAtLevel=1 --json";
    JsonNode workloads = LabProcess.json(directory, command).path("workloads");

    assertThat(workloads.findValuesAsText("missed")).hasSize(4).containsOnly("0");
    assertThat(workloads.findValuesAsText("target")).containsExactly("1.5", "0.9", "0.7");
    // Load can only lengthen the delay that the proxy adds.
    assertThat(workloads.findValues("p50Micros"))
        .hasSize(2)
        .allMatch(micros -> micros.asDouble() >= 40_000);
    assertThat(workloads.findValues("borders")).hasSize(2);
  }

  @Test
  void compressedJsonCrossesTheProxyWithAThirdOfItsBytes(@TempDir Path directory)
      throws IOException {
    String command =
        "bench bus --runs 1 --only throughput --bytes 1024 --subscribers 1 --round-trip-ms 10"
            + " --seconds 3 --warm-up 2 --window-mib 1 --json"
            + " --compressed --link-mbit 100";
    assertThat(LabProcess.json(directory, command).findValue("proxyBytesPerEvent").asDouble())
        .isBetween(100.0, 1024 / 3.0);
  }

  @Test
  void measuresTheCostOfKamon(@TempDir Path directory) throws IOException {
    String command =
        "bench bus --runs 1 --observer kamon --only throughput --bytes 128 --subscribers 1"
            + " --seconds 3 --warm-up 1 --json";
    JsonNode result = LabProcess.json(directory, command);

    assertThat(result.findValuesAsText("missed")).containsExactly("0");
    assertThat(result.findValue("observedPercent").asDouble()).isPositive();
  }

  @Test
  void eventsOfManyTopicsAndThreadsPassTheProxy(@TempDir Path directory) throws IOException {
    String command =
        "bench bus --runs 1 --bytes 512 --subscribers 1 --seconds 3 --warm-up 1 --topics 20"
            + " --awaiting 8 --round-trip-ms 80 --rate 200 --incompressible --json";

    JsonNode workloads = LabProcess.json(directory, command).path("workloads");

    assertThat(workloads.findValuesAsText("missed")).hasSize(2).containsOnly("0");
    // Load can only lengthen the delay that the proxy adds.
    assertThat(workloads.findValues("p50Micros"))
        .hasSize(1)
        .allMatch(micros -> micros.asDouble() > 0);
  }
}
