package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.lab.LabProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class StartupBenchmarkTest {
  @Test
  void bothJvmsReceiveAnEventThroughBorderNodes(@TempDir Path directory) throws IOException {
    String command = "bench start --border --round-trip-ms 80 --rounds 1 --json";
    JsonNode result = LabProcess.json(directory, command);

    for (String jvm : List.of("plain", "launcher")) {
      assertThat(result.path(jvm).fieldNames())
          .toIterable()
          .containsExactly("busMillis", "firstEventMillis");
    }
  }
}
