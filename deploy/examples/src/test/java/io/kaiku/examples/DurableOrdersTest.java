package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Wait;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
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

  @Test
  void eachSaleIsBookedOnce(@TempDir Path data) {
    assertThat(linesOf(() -> WeatherMarket.main(new String[] {data.toString()})))
        .contains("6 sales for 60 credits");
  }

  @Test
  @Tag("system")
  void aSensorRespondsOverItsLine(@TempDir Path devices) throws IOException {
    Path near = devices.resolve("near");
    Path far = devices.resolve("far");
    try (var cable =
        new ChildProcess(
            new ProcessBuilder("socat", "PTY,rawer,link=" + near, "PTY,rawer,link=" + far))) {
      Wait.until(
          "the terminals exist",
          () -> !cable.process().isAlive() || (Files.exists(near) && Files.exists(far)));
      assertThat(linesOf(() -> SerialSensor.main(new String[] {near + ":115200", far + ":115200"})))
          .contains("cellar: 21.5");
    }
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
