package io.kaiku.lab.bench;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.CommandFutures;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A process that does what it is told; closing it ends the process, as does the end of ours. */
final class WorkerProcess implements AutoCloseable {
  private static final JsonMapper JSON = new JsonMapper();
  private static final long READY_S = 60;
  private static final long ANSWER_S = 900;
  private static final long END_S = 10;

  private final Process process;
  private final BufferedReader output;
  private final BufferedWriter input;
  private final Thread hook;
  private final JsonNode ready;

  private WorkerProcess(Process process) {
    this.process = process;
    this.output = process.inputReader(StandardCharsets.UTF_8);
    this.input = process.outputWriter(StandardCharsets.UTF_8);
    this.hook = new Thread(process::destroyForcibly, "kaiku-bench-end");
    Runtime.getRuntime().addShutdownHook(hook);
    this.ready = next(READY_S);
  }

  /** Starts a process, behind a prefix that gives it a core, and waits until it is ready. */
  static WorkerProcess start(List<String> prefix, List<String> program) throws IOException {
    var command = new ArrayList<>(prefix);
    command.addAll(program);
    var process =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try {
      return new WorkerProcess(process);
    } catch (CommandException e) {
      process.destroyForcibly();
      throw e;
    }
  }

  /** What it said when it was ready. */
  JsonNode ready() {
    return ready;
  }

  /** Has it perform something and waits for what it says. */
  JsonNode ask(String line) {
    tell(line);
    return answer();
  }

  /** Has it perform something. */
  void tell(String line) {
    try {
      input.write(line);
      input.newLine();
      input.flush();
    } catch (IOException e) {
      throw ended(e);
    }
  }

  /** Waits for what it says. */
  JsonNode answer() {
    return next(ANSWER_S);
  }

  /** Its number for the system. */
  long pid() {
    return process.pid();
  }

  /** Tells it to end, if the end of its input does not. */
  void terminate() {
    process.destroy();
  }

  /** The CPU time that it has used so far, in seconds. */
  double cpuSeconds() {
    return process.info().totalCpuDuration().map(used -> used.toNanos() / 1e9).orElse(Double.NaN);
  }

  @Override
  public void close() {
    try {
      input.close();
      if (!process.waitFor(END_S, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    } catch (IOException e) {
      process.destroyForcibly();
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      process.destroyForcibly(); // this process ends
    }
  }

  private JsonNode next(long withinS) {
    // A platform thread: a blocked pipe read holds its carrier and can starve all virtual threads.
    var line = CompletableFuture.supplyAsync(this::readLine, Thread.ofPlatform().daemon()::start);
    var event = CommandFutures.await(line, "waiting for a process of the measurement", withinS);
    if (event.path("event").asText().equals("error")) {
      throw new CommandException(ExitCode.FAILED, event.path("message").asText());
    }
    return event;
  }

  private JsonNode readLine() {
    try {
      var line = output.readLine();
      if (line == null) {
        throw ended(null);
      }
      return JSON.readTree(line);
    } catch (JsonProcessingException e) {
      throw new CommandException(
          ExitCode.FAILED, "a process of the measurement said what is no JSON", e);
    } catch (IOException e) {
      throw ended(e);
    }
  }

  private static CommandException ended(@Nullable Throwable cause) {
    return new CommandException(
        ExitCode.FAILED, "a process of the measurement ended early; what it said is above", cause);
  }
}
