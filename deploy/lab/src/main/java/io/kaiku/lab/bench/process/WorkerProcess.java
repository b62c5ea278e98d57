package io.kaiku.lab.bench.process;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A child process of a benchmark, which reads one command per line and responds with one line of
 * JSON. It is terminated on close and when this JVM exits.
 */
public final class WorkerProcess implements AutoCloseable {
  private static final JsonMapper JSON = new JsonMapper();

  /** The name of the main class. A class literal would create a cycle of packages. */
  private static final String WORKER_MAIN = "io.kaiku.lab.bench.BenchWorker";

  private static final long READY_TIMEOUT_S = 60;
  private static final long RESPONSE_TIMEOUT_S = 900;
  private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(10);

  private final ChildProcess child;
  private final BufferedReader output;
  private final JsonNode ready;

  private WorkerProcess(ChildProcess child) {
    this.child = child;
    this.output = child.process().inputReader(StandardCharsets.UTF_8);
    this.ready = next(READY_TIMEOUT_S);
  }

  /**
   * Starts a process with a command prefix, such as that of {@link CpuAffinity}, and waits until it
   * is ready.
   */
  public static WorkerProcess start(List<String> prefix, List<String> program) throws IOException {

    var command = new ArrayList<>(prefix);
    command.addAll(program);
    var child = new ChildProcess(new ProcessBuilder(command).redirectError(Redirect.INHERIT));
    try {
      return new WorkerProcess(child.killOnShutdown());
    } catch (CommandException e) {
      child.kill();
      throw e;
    }
  }

  /**
   * Starts a worker, and waits until it is ready.
   *
   * @param jvm the command of a JVM, including its class path
   * @param kind selects the worker, which defines the arguments
   */
  public static WorkerProcess startWorker(List<String> jvm, String kind, List<?> arguments)
      throws IOException {
    return start(
        jvm,
        Stream.concat(Stream.of(WORKER_MAIN, kind), arguments.stream().map(String::valueOf))
            .toList());
  }

  /** Returns the CPU time that some processes have used so far, in seconds. */
  public static double cpuSecondsOf(List<WorkerProcess> processes) {
    return processes.stream().mapToDouble(WorkerProcess::cpuSeconds).sum();
  }

  /** Returns the command of a JVM with its default options, as an application would start it. */
  public static List<String> plainJava() {
    return Jvm.command(List.of("-XX:+ExitOnOutOfMemoryError"));
  }

  /** Returns the first JSON line of the process, which signals that it is ready. */
  public JsonNode ready() {
    return ready;
  }

  /** Returns the address that the process has reported when it became ready. */
  public String address() {
    return ready.path("address").asText();
  }

  /** Sends a command and waits for the response. */
  public JsonNode execute(Object... words) {
    send(words);
    return receive();
  }

  /** Sends a command. */
  public void send(Object... words) {
    try {
      child.send(Stream.of(words).map(String::valueOf).collect(Collectors.joining(" ")));
    } catch (IOException e) {
      throw exitedEarly(e);
    }
  }

  /** Waits for the next response. */
  public JsonNode receive() {
    return next(RESPONSE_TIMEOUT_S);
  }

  /** Throws if the process has exited. */
  public void requireAlive() {
    if (!child.process().isAlive()) {
      while (true) {
        receive(); // throws the error that the process reported, or else at the end of its output
      }
    }
  }

  public long pid() {
    return child.process().pid();
  }

  /** Sends SIGTERM, for a process that does not exit when its stdin closes. */
  public void terminate() {
    child.process().destroy();
  }

  /** Sends SIGKILL, and waits until the process has exited. */
  public void kill() {
    child.kill();
  }

  /** Returns the CPU time that the process has used so far, in seconds. */
  public double cpuSeconds() {
    return child.cpuSeconds();
  }

  @Override
  public void close() {
    child.closeInput();
    child.awaitExitOrKill(EXIT_TIMEOUT);
  }

  private JsonNode next(long timeoutS) {
    // A platform thread: a blocked pipe read holds its carrier thread and can starve all virtual
    // threads.
    var line = CompletableFuture.supplyAsync(this::readLine, Thread.ofPlatform().daemon()::start);
    var event = CommandFutures.await(line, "waiting for a benchmark process", timeoutS);
    if (event.path("event").asText().equals("error")) {
      throw new CommandException(ExitCode.FAILED, event.path("message").asText());
    }
    return event;
  }

  private JsonNode readLine() {
    try {
      var line = output.readLine();
      // A JVM writes its own messages to stdout, such as those of the flight recorder.
      while (line != null && !line.startsWith("{")) {
        System.err.println(line);
        line = output.readLine();
      }
      if (line == null) {
        throw exitedEarly(null);
      }
      return JSON.readTree(line);
    } catch (JsonProcessingException e) {
      throw new CommandException(ExitCode.FAILED, "a benchmark process printed invalid JSON", e);
    } catch (IOException e) {
      throw exitedEarly(e);
    }
  }

  private static CommandException exitedEarly(@Nullable Throwable cause) {
    return new CommandException(
        ExitCode.FAILED, "a benchmark process exited unexpectedly; see its output above", cause);
  }
}
