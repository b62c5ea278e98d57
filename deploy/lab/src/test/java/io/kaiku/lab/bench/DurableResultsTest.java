package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.bench.durable.DurableSystem;
import io.kaiku.lab.bench.durable.Setup;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DurableResultsTest {
  private final DurableResults results = new DurableResults();

  private void add(DurableSystem system, boolean syncs, int copies, double rate, double p99) {
    results.add(
        new Setup(system, syncs, copies),
        Set.of(),
        Map.of(BusWorkload.RATE, rate, BusWorkload.P99, p99));
  }

  @Test
  void comparesWithTheBestRivalThatSyncsAndHasAsManyCopies() {
    add(DurableSystem.KAIKU, true, 1, 1_999, 500);
    add(DurableSystem.NATS, true, 1, 1_000, 1_000);
    add(DurableSystem.KAFKA, true, 1, 2_000, 4_000);
    add(DurableSystem.KAFKA, false, 1, 9_000, 100);
    add(DurableSystem.NATS, true, 3, 9_000, 100);

    assertThat(results.lines())
        .anyMatch(
            line ->
                line.matches(
                    "1 copy +events/s +1,999 +1,000 +2,000 +9,000  0.99 \\(1.0 NOT met\\)"))
        .anyMatch(line -> line.matches("1 copy +p99 µs .* 2.00 \\(0.4 met\\)"))
        .anyMatch(line -> line.matches("3 copies +events/s +- +9,000 +- +-"));
    assertThat(results.lines().getFirst()).contains("kafka-default");
    assertThat(results.json().json())
        .contains("\"kafka-default\":9000.0,\"ratio\":0.99,\"target\":1.0,\"met\":false");
  }

  @Test
  void comparesAFigureWithoutRivalsWithItsMinimum() {
    var rate = DurableWorkload.CONCURRENT_RATE;
    results.setMinimum(rate, 8_000);
    results.add(new Setup(DurableSystem.KAIKU, true, 1), Set.of(), Map.of(rate, 8_000.0));
    results.add(new Setup(DurableSystem.KAIKU, true, 3), Set.of(), Map.of(rate, 7_999.0));

    assertThat(results.lines().get(1)).endsWith("8,000  (8,000 met)");
    assertThat(results.lines().get(2)).endsWith("7,999  (8,000 NOT met)");
    assertThat(results.json().json()).contains("7999.0,\"minimum\":8000,\"met\":false");
  }

  @Test
  void threeCopiesMustMeetTheTargetOfEachRival() {
    add(DurableSystem.KAIKU, true, 3, 800, 1);
    add(DurableSystem.NATS, true, 3, 900, 1);
    add(DurableSystem.KAFKA, true, 3, 1_000, 1);

    assertThat(results.lines())
        .anyMatch(line -> line.endsWith("0.80 (0.75 met); to nats 0.88 (1.0 NOT met)"));
    assertThat(results.json().json()).contains("\"target\":0.75,\"met\":false");
  }

  @Test
  void comparesACostWithItsMaximum() {
    results.add(
        new Setup(DurableSystem.KAIKU, true, 3), Set.of(), Map.of(DurableWorkload.IDLE_CPU, 2.01));

    assertThat(results.lines().getLast()).endsWith("2.01  (at most 2.00 NOT met)");
  }

  @Test
  void reportsAFailedRun() {
    results.addFailure(new Setup(DurableSystem.NATS, false, 3), Set.of(), "1 missed");

    assertThat(results.table.failures()).isNotEmpty();
    assertThat(results.lines()).endsWith("failed: nats-default with 3 copies: 1 missed");
  }
}
