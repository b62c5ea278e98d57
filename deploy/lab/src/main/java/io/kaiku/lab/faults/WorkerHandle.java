package io.kaiku.lab.faults;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Transcript;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Controls the process of a {@link Worker}, and keeps its latest state, also after its end.
 * Thread-safe.
 */
public final class WorkerHandle {
  /**
   * The name of its node. From the node's second start on, a dot and the count of starts follow.
   */
  public final String name;

  /** Counts the starts in the whole cluster from 1. */
  public final int number;

  /** The file with its standard error. */
  public final Path log;

  private final ChildProcess child;
  private final Transcript<JsonNode> states = new Transcript<>(1);
  private final AtomicLong sent = new AtomicLong();
  private volatile boolean hasEnded;
  private volatile double cpuSeconds;

  WorkerHandle(String name, int number, Path log, List<String> command) throws IOException {
    this.name = name;
    this.number = number;
    this.log = log;
    child =
        new ChildProcess(new ProcessBuilder(command).redirectError(log.toFile())).killOnShutdown();
    states.add(MissingNode.getInstance());
    states.endWith(child.readOutput(this::onLine));
  }

  /** Returns the latest state. */
  public JsonNode state() {
    return states.entries().getLast();
  }

  /** Returns a number from the latest state, or 0. */
  public long get(String field) {
    return state().path(field).asLong();
  }

  /** Returns a text from the latest state, or an empty one. */
  public String text(String field) {
    return state().path(field).asText();
  }

  /** Sends a command without waiting for it. */
  public void send(String command) {
    sent.incrementAndGet();
    try {
      child.send(command);
    } catch (IOException e) {
      requireHealthy();
      throw new IllegalStateException(name + " has closed its input; see " + log, e);
    }
  }

  /** Returns whether the workload has started, and has completed all commands. */
  public boolean isIdle() {
    return state().path(Worker.COMPLETED).asLong(-1) == sent.get();
  }

  /** Returns whether the test has killed or stopped it. */
  public boolean hasEnded() {
    return hasEnded;
  }

  public long pid() {
    return child.process().pid();
  }

  /** Returns the CPU time that it has used. */
  public double cpuSeconds() {
    double seconds = hasEnded ? Double.NaN : child.cpuSeconds();
    if (!Double.isNaN(seconds)) {
      cpuSeconds = seconds;
    }
    return cpuSeconds;
  }

  /** Sends SIGKILL, and waits for the exit. */
  public void kill() {
    expectExit();
    child.kill();
  }

  JsonNode execute(String command, Duration timeout) {
    send(command);
    boolean isDone = states.await(unused -> isIdle() || state().has(Worker.FAILURE), timeout);
    requireHealthy();
    if (!isDone) {
      throw failure("has not completed '" + command + "' in the state " + state());
    }
    return state();
  }

  void stop(Duration timeout) {
    execute(Worker.STOP, timeout);
    expectExit();
    child.closeInput();
    if (!child.awaitExit(timeout) || child.process().exitValue() != 0) {
      throw failure("has not exited successfully");
    }
  }

  /** Throws if it has reported a failure, or has exited by itself. */
  void requireHealthy() {
    boolean hasExited = states.hasEnded();
    if (state().has(Worker.FAILURE)) {
      throw failure("has failed: " + text(Worker.FAILURE));
    }
    if (hasExited && !hasEnded) {
      throw failure("has exited unexpectedly");
    }
  }

  private void expectExit() {
    var unused = cpuSeconds(); // It cannot be read after the exit.
    hasEnded = true;
  }

  private void onLine(String line) {
    try {
      states.add(Worker.JSON.readValue(line, ObjectNode.class));
    } catch (JsonProcessingException e) {
      // A JVM prints its own messages there too, such as that it is out of memory.
      System.err.println(name + ": " + line);
    }
  }

  private IllegalStateException failure(String problem) {
    return new IllegalStateException(name + " " + problem + "; see " + log);
  }
}
