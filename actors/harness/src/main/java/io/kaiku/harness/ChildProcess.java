package io.kaiku.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** A child process whose pipes carry lines of UTF-8. Closing it kills it. */
public final class ChildProcess implements AutoCloseable {
  private final Process process;

  /** Starts a program. The caller must read or redirect both outputs, or the program may block. */
  public ChildProcess(ProcessBuilder program) throws IOException {
    // The peers of a test, a lab or the demo must not join the network of the user's ticket.
    program.environment().remove("KAIKU_TICKET", System.getenv("KAIKU_TICKET"));
    String home = System.getProperty("kaiku.trust.home");
    if (home != null) {
      program.environment().put("KAIKU_TRUST_HOME", home);
    }
    process = program.start();
  }

  /** Starts a program that shares the standard error of this JVM, and discards its other output. */
  public static ChildProcess inBackground(List<String> command) {
    try {
      return new ChildProcess(
          new ProcessBuilder(command)
              .redirectOutput(Redirect.DISCARD)
              .redirectError(Redirect.INHERIT));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Blocks until the standard input ends, and then exits this JVM. A child process calls it so that
   * it does not outlive its parent.
   */
  public static void exitWithParent() throws IOException {
    System.in.transferTo(OutputStream.nullOutputStream());
    System.exit(0);
  }

  /** Kills the process if it still runs when this JVM exits. */
  public ChildProcess killOnShutdown() {
    var hook = new Thread(process::destroyForcibly, "kill-" + process.pid());
    Runtime.getRuntime().addShutdownHook(hook);
    // The removal fails during a shutdown, when it is no longer needed.
    var unused = process.onExit().thenRun(() -> Runtime.getRuntime().removeShutdownHook(hook));
    return this;
  }

  /** Returns the process, for its state, signals and raw streams. */
  public Process process() {
    return process;
  }

  /**
   * Passes on each line of the standard output, on a new thread. The result completes after the
   * last line, and fails if the pipe or the consumer does.
   */
  public CompletableFuture<Void> readOutput(Consumer<String> consumer) {
    return read(process.inputReader(UTF_8), consumer);
  }

  /** Reads the standard error as {@link #readOutput} reads the standard output. */
  public CompletableFuture<Void> readErrors(Consumer<String> consumer) {
    return read(process.errorReader(UTF_8), consumer);
  }

  /** Writes a line to the standard input. */
  public void send(String line) throws IOException {
    write((line + "\n").getBytes(UTF_8));
  }

  /** Writes bytes to the standard input. */
  public void write(byte[] bytes) throws IOException {
    process.getOutputStream().write(bytes);
    process.getOutputStream().flush();
  }

  /** Closes the standard input. */
  public void closeInput() {
    try {
      process.getOutputStream().close();
    } catch (IOException ignored) {
      // The process has already closed its end of the pipe.
    }
  }

  /** Returns the CPU time that the process has used so far, in seconds; NaN if it has exited. */
  public double cpuSeconds() {
    return process.info().totalCpuDuration().map(used -> used.toNanos() / 1e9).orElse(Double.NaN);
  }

  /** Returns whether the process exits in time. An interrupt ends the wait, and stays set. */
  public boolean awaitExit(Duration timeout) {
    try {
      return process.waitFor(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Sends SIGKILL unless the process exits in time. */
  public void awaitExitOrKill(Duration timeout) {
    if (!awaitExit(timeout)) {
      process.destroyForcibly();
    }
  }

  /** Sends SIGKILL, and waits for the exit, so that the ports and files of the process are free. */
  public void kill() {
    process.destroyForcibly().onExit().join();
  }

  @Override
  public void close() {
    kill();
  }

  /** Uses a platform thread, because a virtual one that blocks on a pipe holds its carrier. */
  private CompletableFuture<Void> read(BufferedReader pipe, Consumer<String> consumer) {
    return CompletableFuture.runAsync(
        () -> {
          try (pipe) {
            pipe.lines().forEach(consumer);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        },
        Thread.ofPlatform().daemon().name("read-" + process.pid())::start);
  }
}
