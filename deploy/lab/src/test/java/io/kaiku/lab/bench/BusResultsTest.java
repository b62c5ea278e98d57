package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.bus.BusWorkload;
import io.kaiku.lab.bench.bus.BusWorkload.Kind;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.ResultTable;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BusResultsTest {
  private final ResultTable table = new ResultTable();

  @ParameterizedTest
  @CsvSource({
    "128,   1, 4000, 4.00 (4.0 met)",
    "128,   1, 3999, 3.99 (4.0 NOT met)",
    "128,   4, 1000, 1.00 (1.0 met)",
    "16384, 1, 999,  0.99 (1.0 NOT met)",
    "512,   1, 500,  0.50"
  })
  void comparesARateWithItsTarget(int bytes, int subscribers, double rate, String expected) {
    var workload = new BusWorkload(Kind.THROUGHPUT, bytes, subscribers);
    table.add(workload, "kaiku", new Figures().put(Metric.RATE, rate));
    table.add(workload, "nats", new Figures().put(Metric.RATE, 1000.0));

    assertThat(table.lines().get(1)).endsWith(expected);
    assertThat(table.failures()).isEmpty();
  }

  @Test
  void aLowerLatencyIsBetter() throws IOException {
    var workload = new BusWorkload(Kind.LATENCY, 128, 1);
    table.add(workload, "kaiku", new Figures().put(Metric.P50, 80.0).put(Metric.P99, 400.0));
    table.add(workload, "nats", new Figures().put(Metric.P50, 100.0).put(Metric.P99, 200.0));

    assertThat(json(workload).findValuesAsText("ratio")).containsExactly("1.25", "0.5");
    assertThat(json(workload).path("targetsMet").asBoolean()).isTrue();
  }

  @Test
  void aRunWithFaultsHasNoRateAndMeetsNoTarget() throws IOException {
    var workload = new BusWorkload(Kind.THROUGHPUT, 128, 1);
    table.setNotes(workload, "kaiku", new DeliveryFaults(3, 2, 1).byName());
    table.addFailure(workload, "kaiku", "3 missed, 2 duplicated, 1 reordered of 90 published");
    table.add(workload, "nats", new Figures().put(Metric.RATE, 1000.0));

    assertThat(table.failures()).isNotEmpty();
    assertThat(json(workload).at("/workloads/0/contenders/kaiku"))
        .hasToString("{\"duplicated\":2,\"missed\":3,\"reordered\":1}");
    assertThat(json(workload).findValues("ratio")).isEmpty();
    assertThat(json(workload).required("targetsMet").asBoolean()).isFalse();
    assertThat(table.lines())
        .anyMatch(line -> line.endsWith("3 missed, 2 duplicated, 1 reordered of 90 published"));
  }

  @Test
  void aRunThatDidNotFinishHasOnlyItsError() throws IOException {
    var workload = new BusWorkload(Kind.THROUGHPUT, 128, 1);
    table.add(workload, "kaiku", new Figures().put(Metric.RATE, 1000));
    table.addFailure(workload, "kaiku", "stalled");

    assertThat(json(workload).at("/workloads/0/contenders/kaiku"))
        .hasToString("{\"error\":\"stalled\"}");
  }

  private JsonNode json(BusWorkload workload) throws IOException {
    var json = JsonFields.document();
    BusBenchmark.addResults(json, table, List.of(workload));
    return new JsonMapper().readTree(json.json());
  }
}
