package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.lab.bench.Benchmark.Metric;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the document that {@code kaiku bench --json} prints. */
class BenchmarkResultsTest {
  private static final Metric RATE = new Metric("gbps", "Gbit/s", true);
  private static final Metric LATENCY = new Metric("millis", "ms", false);

  private final BenchmarkResults results = new BenchmarkResults(List.of(RATE, LATENCY));

  @Test
  void kaikusMediansAreAtTheTopLevel() throws IOException {
    addRounds(Contender.KAIKU, 9, 1, 2.345);

    var json = json();

    assertThat(json.path("gbps").asDouble()).isEqualTo(2.35);
    assertThat(json.path("millis").asDouble()).isEqualTo(4.26);
    assertThat(json.at("/contenders/kaiku/gbps"))
        .hasToString("{\"median\":2.35,\"min\":1.0,\"max\":9.0,\"rounds\":[9.0,1.0,2.35]}");
    assertThat(json.at("/contenders/kaiku/cpuSeconds").asDouble()).isEqualTo(2.35);
    assertThat(json.fieldNames()).toIterable().noneMatch(name -> name.startsWith("ratio"));
  }

  @Test
  void theBaselineAndTheFloorAreNotCompetitors() throws IOException {
    addRounds(Contender.KAIKU, 4);
    addRounds(Contender.BASELINE, 5);
    addRounds(Contender.FLOOR, 8);
    addRounds("go", 2);
    addRounds("rust", 1);

    var json = json();

    assertThat(json.path("gbps").asDouble()).isEqualTo(4);
    assertThat(json.path("ratios")).hasToString("{\"gbps\":2.0,\"millis\":2.0}");
    assertThat(json.path("ratioToBest").asDouble()).isEqualTo(2);
    assertThat(json.path("ratioToFloor").asDouble()).isEqualTo(0.5);
    assertThat(json.path("ratiosToBaseline")).hasToString("{\"gbps\":0.8,\"millis\":0.8}");
  }

  @Test
  void aMetricThatAContenderLacksHasNoRatio() throws IOException {
    addRounds(Contender.KAIKU, 4);
    results.add("go", Map.of(LATENCY, 5.0));
    results.addCpuSeconds("go", 1);

    assertThat(json().path("ratios")).hasToString("{\"millis\":2.0}");
    assertThat(json().at("/contenders/go").has("gbps")).isFalse();
  }

  /** Records rounds in which the latency is inversely proportional to the rate. */
  private void addRounds(String contender, double... rates) {
    for (double rate : rates) {
      results.add(contender, Map.of(RATE, rate, LATENCY, 10 / rate));
      results.addCpuSeconds(contender, rate);
    }
  }

  private JsonNode json() throws IOException {
    return new JsonMapper().readTree(results.json("test").json());
  }
}
