package io.kaiku.lab.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class RunnerTest {
  private static final BenchCase FLOOD = BenchCase.titled("flood");
  private static final BenchCase PACED = BenchCase.titled("paced");
  private final ResultTable table = new ResultTable();

  @Test
  void reportsTheMedianItsRangeAndALongWarmUpApart() throws IOException {
    List<Integer> warmUps = new ArrayList<>();
    var rates = List.of(900.0, 100.0, 200.0, 5_000.0).iterator();

    CommandLine.populateCommand(new Runner(), "--long-warm-up")
        .run(
            table,
            30,
            warmUpS -> {
              warmUps.add(warmUpS);
              table.add(FLOOD, "kaiku", new Figures().put(Metric.RATE, rates.next()));
              table.add(FLOOD, "nats", new Figures().put(Metric.RATE, 300.0));
            });

    assertThat(warmUps).containsExactly(30, 30, 30, 180);
    assertThat(table.lines())
        .containsExactly(
            "                           kaiku        nats  ratio (target); above 1 favours Kaiku",
            "flood  events/s              200         300  to nats 0.66",
            "         range        100 to 900  300 to 300",
            "         after 180 s       5,000         300  to nats 16.66");
    assertThat(table.json().getFirst().json())
        .contains("\"rounds\":[900.0,100.0,200.0],\"afterLongWarmUp\":5000.0");
  }

  @Test
  void oneFailedRunTakesAllFiguresOfItsWorkload() {
    table.add(FLOOD, "kaiku", new Figures().put(Metric.RATE, 1.0));
    table.add(PACED, "kaiku", new Figures().put(Metric.P50, 1.0));

    table.addFailure(FLOOD, "kaiku", "1 missed");

    assertThat(table.row(FLOOD, Metric.RATE).samples()).isEmpty();
    assertThat(table.row(PACED, Metric.P50).samples()).containsOnlyKeys("kaiku");
  }

  @Test
  void aFailureAfterTheLongWarmUpKeepsTheMedian() {
    table.add(FLOOD, "kaiku", new Figures().put(Metric.RATE, 100.0));
    table.beginLongWarmUp(180);

    table.addFailure(FLOOD, "kaiku", "the disk is full");

    assertThat(table.row(FLOOD, Metric.RATE).median("kaiku")).hasValue(100);
    assertThat(table.failures())
        .containsExactly("after the long warm-up, kaiku, flood: the disk is full");
  }
}
