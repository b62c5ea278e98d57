package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DurableOrdersTest {
  @Test
  void theOrderIsStoredOnceAndBilledAfterTheRestart(@TempDir Path data) {
    var printed = new ByteArrayOutputStream();
    PrintStream stdout = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      DurableOrders.main(new String[] {data.toString()});
    } finally {
      System.setOut(stdout);
    }

    assertThat(printed.toString(StandardCharsets.UTF_8).lines())
        .containsOnlyOnce("replayed Order[id=42, cents=1999]")
        .containsSubsequence(
            "stored at 1",
            "already stored",
            "billed Order[id=42, cents=1999]",
            "replayed Order[id=42, cents=1999]",
            "received Note[text=call me]");
  }
}
