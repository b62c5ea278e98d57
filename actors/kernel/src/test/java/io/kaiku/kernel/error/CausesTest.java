package io.kaiku.kernel.error;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnknownHostException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class CausesTest {
  static Stream<Arguments> failures() {
    return Stream.of(
        arguments(new IOException("Broken pipe"), "Broken pipe"),
        arguments(new IOException("its own text", new IOException("other")), "its own text"),
        arguments(new ClosedChannelException(), "ClosedChannelException"),
        arguments(new AccessDeniedException("key"), "key: permission denied"),
        arguments(new FileSystemException("log", null, "Read-only"), "log: Read-only"),
        arguments(new UnknownHostException("seed"), "unknown host seed"),
        arguments(new NoClassDefFoundError("a/B"), "NoClassDefFoundError: a/B"),
        arguments(new OutOfMemoryError("Metaspace"), "OutOfMemoryError: Metaspace"));
  }

  @ParameterizedTest
  @MethodSource("failures")
  void aDescriptionNamesTheCauseHoweverItIsWrapped(Throwable failure, String expected) {
    assertThat(Causes.describe(failure)).isEqualTo(expected);
    assertThat(Causes.describe(new CompletionException(new IOException(null, failure))))
        .isEqualTo(expected);
  }

  @Test
  void aReasonOmitsTheFile() {
    assertThat(Causes.reason(new UncheckedIOException(new NoSuchFileException("key"))))
        .isEqualTo("no such file");
  }

  @Test
  void aSecondCauseDoesNotReplaceTheFailure() {
    var first = new IOException("first");
    var second = new IOException("second");
    assertThat(Causes.attach(Causes.attach(new IOException(), first), second))
        .hasCause(first)
        .hasSuppressedException(second);
  }

  @Test
  void aCycleOfCausesIsDescribed() {
    var first = new IOException();
    assertThat(Causes.describe(Causes.attach(first, new IOException(null, first))))
        .isEqualTo("IOException");
  }
}
