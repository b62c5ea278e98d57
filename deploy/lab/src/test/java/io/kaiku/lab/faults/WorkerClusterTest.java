package io.kaiku.lab.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.kaiku.harness.Jvm;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("system")
class WorkerClusterTest {
  @TempDir private Path directory;

  record Setup(long step) {}

  static final class Counters extends WorkerCluster<String> {
    Counters(Path directory) {
      super(directory, Duration.ofMinutes(1));
      start();
    }

    void start() {
      launch("a", Jvm.command(Jvm.shortLived(), Counters.class), new Setup(3));
      awaitStarted(List.of("a"));
    }

    public static void main(String[] arguments) {
      Worker.run(arguments, Setup.class, Counters::workload);
    }

    private static Workload workload(Worker worker, Setup setup) {
      AtomicLong sum = worker.counter("sum");
      return (command, arguments) -> {
        switch (command) {
          case "add" -> sum.addAndGet(setup.step * Long.parseLong(arguments.getFirst()));
          case "repeat" -> worker.every(1, () -> sum.set(Long.parseLong(arguments.getFirst())));
          default -> System.exit(0);
        }
      };
    }
  }

  @Test
  void keepsTheStatesOfKilledAndStoppedProcesses() {
    try (var cluster = new Counters(directory)) {
      cluster.on("a").send("add 1");
      assertThat(cluster.execute("a", "add 2").path("sum").asLong()).isEqualTo(9);
      cluster.kill(List.of("a"));
      cluster.start();
      cluster.on("a").send("add 1");
      cluster.stop("a");

      assertThat(cluster.isRunning("a")).isFalse();
      assertThat(cluster.total("sum")).isEqualTo(12);
      assertThat(cluster.processes())
          .extracting(process -> process.name)
          .containsExactly("a", "a.2");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "add x, NumberFormatException",
    "repeat x, NumberFormatException",
    "exit, a has exited unexpectedly"
  })
  void aFailureOfAProcessEndsTheWait(String command, String message) {
    try (var cluster = new Counters(directory)) {
      cluster.on("a").send(command);

      assertThatIllegalStateException()
          .isThrownBy(() -> cluster.await("never", () -> false))
          .withMessageContainingAll(message, "a.log");
    }
  }
}
