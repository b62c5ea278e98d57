package io.kaiku.lab.bench.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.ResultTable;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DurableResultsTest {
  private final ResultTable table = new ResultTable();

  @Test
  void comparesWithTheBestRivalThatSyncsAndHasAsManyCopies() {
    add("kaiku", 1, 1_999, 500);
    add("nats", 1, 1_000, 1_000);
    add("kafka", 1, 2_000, 4_000);
    add("kafka-default", 1, 9_000, 100);
    add("nats", 3, 9_000, 100);

    assertThat(table.lines())
        .anyMatch(
            line ->
                line.matches(
                    "1 copy +events/s +1,999 +1,000 +2,000 +9,000  .*; to kafka 0.99 \\(1.0 NOT"
                        + " met\\)"))
        .anyMatch(line -> line.matches("1 copy +p99 µs .* to nats 2.00 \\(0.4 met\\).*"))
        .anyMatch(line -> line.matches("3 copies +events/s +- +9,000 +- +- .*"));
    assertThat(table.lines().getFirst()).contains("kafka-default");
    assertThat(json(0))
        .contains("\"kafka-default\":9000.0,\"ratio\":0.99,\"target\":1.0,\"met\":false");
  }

  @Test
  void comparesAFigureWithoutRivalsWithItsMinimum() {
    table.add(copies(1), "kaiku", new Figures().put(DurableWorkload.CONCURRENT_RATE, 8_000));
    table.add(copies(3), "kaiku", new Figures().put(DurableWorkload.CONCURRENT_RATE, 7_999));

    assertThat(table.lines().get(1)).endsWith("8,000  (at least 8,000 met)");
    assertThat(table.lines().get(2)).endsWith("7,999  (at least 8,000 NOT met)");
    assertThat(json(1)).contains("7999.0,\"minimum\":8000,\"met\":false");
  }

  @Test
  void threeCopiesMustMeetTheTargetOfEachRival() {
    add("kaiku", 3, 800, 1);
    add("nats", 3, 900, 1);
    add("kafka", 3, 1_000, 1);

    assertThat(table.lines())
        .anyMatch(line -> line.endsWith("to nats 0.88 (1.0 NOT met); to kafka 0.80 (0.75 met)"));
    assertThat(json(0)).contains("\"target\":0.75,\"met\":false");
  }

  @Test
  void comparesACostWithItsMaximum() {
    table.add(copies(3), "kaiku", new Figures().put(DurableWorkload.IDLE_CPU, 2.01));

    assertThat(table.lines().getLast()).endsWith("2.01  (at most 2 NOT met)");
  }

  @Test
  void reportsAFailedRun() {
    table.addFailure(copies(3), "nats-default", "1 missed");

    assertThat(table.failures()).isNotEmpty();
    assertThat(table.lines()).endsWith("failed: nats-default, 3 copies: 1 missed");
  }

  private static DurableSeries copies(int copies) {
    return new DurableSeries(copies, Set.of(), true);
  }

  private void add(String system, int copies, double rate, double p99) {
    table.add(copies(copies), system, new Figures().put(Metric.RATE, rate).put(Metric.P99, p99));
  }

  private String json(int row) {
    return DurableBenchmark.json(table.rows().get(row)).json();
  }
}
