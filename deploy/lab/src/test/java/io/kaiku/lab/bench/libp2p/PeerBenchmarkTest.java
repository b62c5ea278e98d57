package io.kaiku.lab.bench.libp2p;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.ResultTable;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the document that {@code kaiku bench --json} prints. */
class PeerBenchmarkTest {
  private static final Metric RATE = new Metric("gbps", "Gbit/s", true);
  private static final Metric LATENCY = new Metric("millis", "ms", false);

  private final ResultTable table = new ResultTable();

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
    table.add(
        PeerBenchmark.ONLY, "go", new Figures().put(LATENCY, 5).put(PeerBenchmark.ROUND_CPU, 1));

    assertThat(json().path("ratios")).hasToString("{\"millis\":2.0}");
    assertThat(json().at("/contenders/go").has("gbps")).isFalse();
  }

  /** Records rounds in which the latency is inversely proportional to the rate. */
  private void addRounds(String contender, double... rates) {
    for (double rate : rates) {
      table.add(
          PeerBenchmark.ONLY,
          contender,
          new Figures().put(RATE, rate).put(LATENCY, 10 / rate).put(PeerBenchmark.ROUND_CPU, rate));
    }
  }

  private JsonNode json() throws IOException {
    var json = JsonFields.document();
    PeerBenchmark.addResults(json, table, List.of(RATE, LATENCY));
    return new JsonMapper().readTree(json.json());
  }
}
