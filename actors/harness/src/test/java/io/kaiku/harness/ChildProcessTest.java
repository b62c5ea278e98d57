package io.kaiku.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ChildProcessTest {
  private static final Duration TIMEOUT = Duration.ofDays(1);

  private final Transcript<String> lines = new Transcript<>(2);

  @Test
  void linesArriveInOrderAndWaitsEndWithTheOutput() throws IOException {
    try (var child = shell("cat; echo last; exit 3")) {
      lines.endWith(child.readOutput(lines::add));
      child.send("Zürich");
      assertThat(lines.awaitFirst(line -> true, TIMEOUT)).contains("Zürich");

      child.send("second");
      child.closeInput();

      assertThat(lines.awaitFirst("never"::equals, TIMEOUT)).isEmpty();
      assertThat(lines.awaitEnd(TIMEOUT)).isTrue();
      assertThat(lines.last(5)).containsExactly("second", "last");
      assertThat(child.awaitExit(TIMEOUT)).isTrue();
      assertThat(child.process().exitValue()).isEqualTo(3);
    }
  }

  @Test
  void aFailedReaderLeavesTheTranscriptIncomplete() throws IOException {
    try (var child = shell("echo text >&2")) {
      var numbers = new Transcript<Integer>();
      numbers.endWith(child.readErrors(line -> numbers.add(Integer.valueOf(line))));

      assertThat(numbers.awaitEnd(TIMEOUT)).isFalse();
      assertThat(numbers.hasEnded()).isTrue();
    }
  }

  @Test
  void anInterruptEndsWaitsAndStaysSet() throws IOException {
    try (var child = shell("exec cat")) {
      Thread.currentThread().interrupt();

      assertThat(lines.awaitEnd(TIMEOUT)).isFalse();
      child.awaitExitOrKill(TIMEOUT);

      assertThat(Thread.interrupted()).isTrue();
      assertThat(child.awaitExit(TIMEOUT)).isTrue();
    }
  }

  private static ChildProcess shell(String script) throws IOException {
    return new ChildProcess(new ProcessBuilder("sh", "-c", script)).killOnShutdown();
  }
}
