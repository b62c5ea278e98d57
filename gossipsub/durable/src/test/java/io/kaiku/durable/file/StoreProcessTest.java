package io.kaiku.durable.file;

import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.readAll;
import static io.kaiku.durable.file.StoreProcess.STREAM;
import static io.kaiku.durable.file.StoreProcess.TOPIC;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.TopicStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a log store with other processes, and on a real file system that is full. */
@Tag("system")
class StoreProcessTest {

  @Test
  void aKilledWriterLosesNothingSyncedAndReleasesItsLock(@TempDir Path directory) throws Exception {
    for (int round = 1; round <= 3; round++) {
      Process writer = java("write", directory).start();
      String last;
      try {
        last = writer.inputReader(UTF_8).lines().limit(17L * round).toList().getLast();
        assertThatThrownBy(() -> StoreProcess.open(directory))
            .hasMessageContaining("already open in another process");
      } finally {
        writer.destroyForcibly().waitFor();
      }
      assertThat(last).startsWith("synced ");
      try (LogStore store = StoreProcess.open(directory)) {
        TopicStore topic = store.topic(TOPIC);
        assertThat(topic.held(STREAM).runEnd(1))
            .isGreaterThanOrEqualTo(Long.parseLong(last.substring("synced ".length())));
        assertThat(readAll(topic)).allMatch(batch -> batch.equals(event(STREAM, batch.first())));
      }
    }
  }

  @Test
  void aRefusalWithinThisProcessKeepsTheLockAgainstOthers(@TempDir Path directory)
      throws Exception {
    try (LogStore store = StoreProcess.open(directory)) {
      assertThatThrownBy(() -> StoreProcess.open(directory)).hasMessageContaining("this process");
      assertThat(run(java("open", directory), 1)).contains("already open in another process");
      assertThat(store.topics()).isEmpty();
    }
  }

  @Test
  void aFullTmpfsRefusesOnlyBatchesInAnyLanguage(@TempDir Path directory) throws Exception {
    ProcessBuilder child = java("fill", directory);
    child.command().addAll(0, List.of("unshare", "--map-root-user", "--mount"));
    // The C library uses these to translate error messages.
    child.environment().put("LC_ALL", "C.UTF-8");
    child.environment().put("LANGUAGE", "de");
    assertThat(run(child, 0)).contains("has no space left");
  }

  @Test
  void aStoreGoesOnWithoutFreeDescriptorsInAnyLanguage(@TempDir Path directory) throws Exception {
    ProcessBuilder child = java("exhaust", directory);
    child.command().addAll(0, List.of("sh", "-c", "ulimit -n 1024 && exec \"$@\"", "sh"));
    child.environment().put("LC_ALL", "C.UTF-8");
    child.environment().put("LANGUAGE", "de");
    assertThat(run(child, 0)).doesNotContain("Exception");
  }

  private static ProcessBuilder java(String scenario, Path directory) {
    return new ProcessBuilder(
            new ArrayList<>(
                List.of(
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+UseSerialGC",
                    "-cp",
                    System.getProperty("java.class.path"),
                    StoreProcess.class.getName(),
                    scenario,
                    directory.toString())))
        .redirectErrorStream(true);
  }

  private static String run(ProcessBuilder builder, int exitCode)
      throws IOException, InterruptedException {
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isEqualTo(exitCode);
    return output;
  }
}
