package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class RunnerTest {
  private final Measurements<String> table = new Measurements<>(title -> title);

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
              table.add("flood", "kaiku", Map.of(BusWorkload.RATE, rates.next()));
              table.add("flood", "nats", Map.of(BusWorkload.RATE, 300.0));
            });

    assertThat(warmUps).containsExactly(30, 30, 30, 180);
    assertThat(table.lines("ratio", row -> "" + row.ratio("kaiku", "nats"::equals).orElseThrow()))
        .containsExactly(
            "                           kaiku        nats  ratio",
            "flood  events/s              200         300  0.66",
            "         range        100 to 900  300 to 300",
            "         after 180 s       5,000         300  16.66");
    assertThat(table.json().getFirst().json())
        .contains("\"rounds\":[900.0,100.0,200.0],\"afterLongWarmUp\":5000.0");
  }

  @Test
  void oneFailedRunTakesAllFiguresOfItsWorkload() {
    table.add("flood", "kaiku", Map.of(BusWorkload.RATE, 1.0));
    table.add("paced", "kaiku", Map.of(BusWorkload.P50, 1.0));

    table.addFailure("flood", "kaiku", "1 missed");

    assertThat(table.byContender(BusWorkload.RATE.name())).isEmpty();
    assertThat(table.byContender(BusWorkload.P50.name())).containsOnlyKeys("kaiku");
  }

  @Test
  void aFailureAfterTheLongWarmUpKeepsTheMedian() {
    table.add("flood", "kaiku", Map.of(BusWorkload.RATE, 100.0));
    table.beginLongWarmUp(180);

    table.addFailure("flood", "kaiku", "the disk is full");

    assertThat(table.row("flood", BusWorkload.RATE).median("kaiku")).hasValue(100);
    assertThat(table.failures()).containsExactly("after the long warm-up, the disk is full");
  }
}
