package io.kaiku.lab.bench.durable;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.LabProcess;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the benchmark briefly, and its check of real processes in full. */
@Tag("long")
class TableBenchmarkTest {

  @Test
  @Timeout(1_500)
  void everyWorkloadHasItsFigures(@TempDir Path logs, @TempDir Path data) throws IOException {
    String command =
        "bench table --runs 1 --against nats --only speed,scale,contention --keys 5000 --seconds 2"
            + " --warm-up 0 --jvm-option=-XX:TieredStopAtLevel=1 --json --directory "
            + data;

    JsonNode result = LabProcess.json(logs, command);

    assertThat(result.path("failures")).isEmpty();
    assertThat(result.findValuesAsText("system")).filteredOn("nats"::equals).hasSize(4);
    assertThat(result.findValuesAsText("metric"))
        .contains("writesPerSecond", "restartMillis", "checkedOperations");
    assertThat(data).isEmptyDirectory();
  }
}
