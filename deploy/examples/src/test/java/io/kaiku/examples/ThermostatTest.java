package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.Peer;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ThermostatTest {
  @Test
  void theReadingAndTheCommandArrive(@TempDir Path data) throws Exception {
    var reading = new CompletableFuture<String>();
    var printed = new ByteArrayOutputStream();
    PrintStream stdout = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try (Peer gateway =
        ThermostatService.start("127.0.0.1:0", data.resolve("gateway"), reading::complete)) {
      Thermostat.main(
          new String[] {
            data.resolve("leaf").toString(), gateway.addresses().getFirst().toString()
          });
      assertThat(reading.get(1, TimeUnit.MINUTES)).isEqualTo("21.5");
    } finally {
      System.setOut(stdout);
    }
    assertThat(printed.toString(StandardCharsets.UTF_8).lines()).contains("set to 19");
  }
}
