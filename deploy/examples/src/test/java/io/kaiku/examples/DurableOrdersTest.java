package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DurableOrdersTest {
  @Test
  void theOrderIsStoredOnceAndBilledAfterTheRestart(@TempDir Path data) {
    assertThat(linesOf(() -> DurableOrders.main(new String[] {data.toString()})))
        .containsOnlyOnce("replayed Order[id=42, cents=1999]")
        .containsSubsequence(
            "stored at 1",
            "already stored",
            "billed Order[id=42, cents=1999]",
            "replayed Order[id=42, cents=1999]",
            "received Note[text=call me]");
  }

  @Test
  void theViewHasTheUpdatedPrice(@TempDir Path data) {
    assertThat(linesOf(() -> PriceTable.main(new String[] {data.toString()})))
        .contains("tea costs 460");
  }

  @Test
  void aBasketOutlastsItsProcessAndAnUnpaidOrderIsCancelled(@TempDir Path data) {
    Runnable program = () -> ClusterRecipes.main(new String[] {data.toString()});

    assertThat(linesOf(program)).contains("units: 2", "cancelled order-42");
    assertThat(linesOf(program)).contains("units: 4");
  }

  private static Stream<String> linesOf(Runnable program) {
    var printed = new ByteArrayOutputStream();
    PrintStream stdout = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      program.run();
    } finally {
      System.setOut(stdout);
    }
    return printed.toString(StandardCharsets.UTF_8).lines();
  }
}
