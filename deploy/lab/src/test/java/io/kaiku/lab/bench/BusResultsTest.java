package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.BusWorkload.Kind;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BusResultsTest {
  private final BusResults results = new BusResults(List.of(BusSystem.NATS));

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
    results.add(workload, BusSystem.KAIKU, measured(Map.of(BusWorkload.RATE, rate)));
    results.add(workload, BusSystem.NATS, measured(Map.of(BusWorkload.RATE, 1000.0)));

    assertThat(results.lines().get(1)).endsWith(expected);
    assertThat(results.table.failures()).isEmpty();
  }

  @Test
  void aLowerLatencyIsBetter() throws IOException {
    var workload = new BusWorkload(Kind.LATENCY, 128, 1);
    results.add(
        workload, BusSystem.KAIKU, measured(Map.of(BusWorkload.P50, 80.0, BusWorkload.P99, 400.0)));
    results.add(
        workload, BusSystem.NATS, measured(Map.of(BusWorkload.P50, 100.0, BusWorkload.P99, 200.0)));

    assertThat(json().findValuesAsText("ratio")).containsExactly("1.25", "0.5");
    assertThat(json().path("targetsMet").asBoolean()).isTrue();
  }

  @Test
  void aRunWithFaultsHasNoRateAndMeetsNoTarget() throws IOException {
    var workload = new BusWorkload(Kind.THROUGHPUT, 128, 1);
    results.add(workload, BusSystem.KAIKU, new BusOutcome.Faulty(90, new DeliveryFaults(3, 2, 1)));
    results.add(workload, BusSystem.NATS, measured(Map.of(BusWorkload.RATE, 1000.0)));

    assertThat(results.table.failures()).isNotEmpty();
    assertThat(json().at("/workloads/0/contenders/kaiku"))
        .hasToString("{\"published\":90,\"missed\":3,\"duplicated\":2,\"reordered\":1}");
    assertThat(json().findValues("ratio")).isEmpty();
    assertThat(json().required("targetsMet").asBoolean()).isFalse();
    assertThat(results.lines())
        .anyMatch(line -> line.endsWith("3 missed, 2 duplicated, 1 reordered of 90 published"));
  }

  private static BusOutcome measured(Map<Metric, Double> values) {
    return new BusOutcome.Measured(values, Map.of("publisher", 1.0), false);
  }

  private JsonNode json() throws IOException {
    return new JsonMapper().readTree(results.json().json());
  }
}
