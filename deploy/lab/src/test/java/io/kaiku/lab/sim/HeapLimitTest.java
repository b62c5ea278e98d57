package io.kaiku.lab.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.lab.LabProcess;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs simulations that are too large for the 256 MiB of a {@link LabProcess}. */
@Tag("long")
class HeapLimitTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "streams --peers 100,1000000 | 1,000,000 peers of .* do not fit .*-Xmx\\d\\dg.*",
        "dht --peers 100,10000000 | 10,000,000 peers of .* do not fit .*-Xmx\\dg.*",
        "streams --peers 200 --set sizes=[1000KiB] | .*filled the heap of 256 MiB.*"
      })
  void endsWithTheCauseAndTheRemedy(String arguments, String error, @TempDir Path directory)
      throws IOException {
    try (var sim = new LabProcess(directory, ("sim " + arguments).split(" "))) {
      assertThat(sim.error()).containsPattern(error).doesNotContain("\tat ");
    }
  }
}
