package io.kaiku.durable.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class DescriptorShortageTest {
  private static final Path ROOT = Path.of("store");
  private final IOException exhausted =
      new FileSystemException("file", null, "Too many open files");

  private int attempts;
  private int releases;

  @Test
  void closesItsFilesAndWaitsUntilADescriptorIsFree() throws IOException {
    var shortage = new DescriptorShortage(ROOT, Duration.ofMinutes(1), () -> releases++);
    Thread.currentThread().interrupt();

    assertThat(shortage.retry(() -> failFirst(3, exhausted))).isEqualTo(4);
    assertThat(Thread.interrupted()).isTrue();
    assertThat(releases).isEqualTo(3);
  }

  @Test
  void aLastingShortageFailsWithItsCause() {
    var shortage = new DescriptorShortage(ROOT, Duration.ofMillis(100), () -> {});

    assertThatThrownBy(() -> shortage.retry(() -> failFirst(100, exhausted)))
        .hasMessageContaining("raise the limit of open files")
        .hasCause(exhausted);
  }

  @Test
  void anotherFailureIsNotRetried() {
    var failure = new FileSystemException("Too many open files", null, "Input/output error");
    var shortage = new DescriptorShortage(ROOT, Duration.ofMinutes(1), () -> releases++);

    assertThatThrownBy(() -> shortage.retry(() -> failFirst(1, failure))).isSameAs(failure);
    assertThat(releases).isZero();
  }

  @Test
  void aFailedSyncOfAClosedFileIsNotRetried() {
    var failure = new IOException("Input/output error");
    var shortage =
        new DescriptorShortage(
            ROOT,
            Duration.ofMinutes(1),
            () -> {
              throw failure;
            });

    assertThatThrownBy(() -> shortage.retry(() -> failFirst(1, exhausted))).isSameAs(failure);
  }

  private int failFirst(int failures, IOException failure) throws IOException {
    if (++attempts <= failures) {
      throw failure;
    }
    return attempts;
  }
}
