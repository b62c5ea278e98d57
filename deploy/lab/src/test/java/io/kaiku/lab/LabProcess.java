package io.kaiku.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.ChildJvm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs the {@code kaiku} command line as a child process that writes its output to files. */
public final class LabProcess implements AutoCloseable {
  private final Path stdout;
  private final Path stderr;
  private final Process process;

  /** Starts a command whose output files are created in the given directory. */
  public LabProcess(Path directory, String... arguments) {
    try {
      stdout = Files.createTempFile(directory, "stdout", "");
      stderr = Files.createTempFile(directory, "stderr", "");
      process =
          new ProcessBuilder(ChildJvm.command(List.of("-Xmx256m"), List.of(arguments)))
              .redirectOutput(stdout.toFile())
              .redirectError(stderr.toFile())
              .start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Runs a command whose words are separated by spaces, and returns its {@link #output} as JSON.
   */
  public static JsonNode json(Path directory, String command) throws IOException {
    try (var process = new LabProcess(directory, command.split(" "))) {
      return new JsonMapper().readTree(process.output());
    }
  }

  /**
   * Waits for the process until the test times out, asserts that it succeeded, and returns its
   * stdout.
   */
  public String output() throws IOException {
    try {
      assertThat(process.waitFor()).as(Files.readString(stderr)).isZero();
    } catch (InterruptedException e) {
      throw new AssertionError("the process did not exit: " + Files.readString(stderr), e);
    }
    return Files.readString(stdout).stripTrailing();
  }

  /** Waits for the process, asserts that it failed without a result, and returns its stderr. */
  public String error() throws IOException {
    assertThat(process.onExit().join().exitValue()).as(Files.readString(stderr)).isOne();
    assertThat(stdout).isEmptyFile();
    return Files.readString(stderr);
  }

  /** Waits for the process until the test times out. */
  public int exitCode() throws InterruptedException {
    return process.waitFor();
  }

  @Override
  public void close() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
  }
}
