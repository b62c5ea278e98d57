package io.kaiku.lab.faults;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.ChildProcess;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The processes of a test, which run until they are ended or the cluster is closed. A subclass is a
 * layout: it decides where each node runs, and with which settings.
 *
 * <p>A wait throws {@link IllegalStateException} as soon as a process that it follows has failed.
 * One thread controls the cluster, but others may {@link #execute} commands.
 *
 * @param <N> a node: a place that has one process at a time, and is named by its {@code toString}
 */
public abstract class WorkerCluster<N> implements Closeable {
  private static final Duration POLL = Duration.ofMillis(100);
  private static final Duration MIN_START_TIMEOUT = Duration.ofMinutes(2);

  /** The directory for the history, the logs and all other files. */
  public final Path directory;

  private final Duration timeout;
  private final Map<N, List<WorkerHandle>> byNode = new ConcurrentHashMap<>();
  private final List<WorkerHandle> started = new ArrayList<>();

  /** Creates a cluster without processes, which waits this long for a command or a condition. */
  protected WorkerCluster(Path directory, Duration timeout) {
    this.directory = directory;
    this.timeout = timeout;
  }

  /**
   * Starts a process without waiting for it.
   *
   * @param java a command whose main class calls {@link Worker#run}. Any wrapper must replace
   *     itself with the JVM, so that signals reach that.
   * @param setup the parameters of the workload, which are passed as JSON
   */
  protected final void launch(N node, List<String> java, Record setup) {
    List<WorkerHandle> earlier =
        byNode.computeIfAbsent(node, unused -> new CopyOnWriteArrayList<>());
    String name = node + (earlier.isEmpty() ? "" : "." + (earlier.size() + 1));
    int number = started.size() + 1;
    try {
      List<String> command = new ArrayList<>(java);
      command.addAll(
          List.of(name, "" + number, directory.toString(), Worker.JSON.writeValueAsString(setup)));
      started.add(new WorkerHandle(name, number, directory.resolve(name + ".log"), command));
      earlier.add(started.getLast());
    } catch (IOException e) {
      throw new UncheckedIOException("cannot start " + name, e);
    }
  }

  /** Waits until the workloads of these nodes run, and have completed the commands so far. */
  protected final void awaitStarted(List<N> nodes) {
    Duration limit = Collections.max(List.of(timeout, MIN_START_TIMEOUT));
    if (!follow(limit, () -> all(nodes, WorkerHandle::isIdle))) {
      throw new IllegalStateException(nodes + " did not start");
    }
  }

  /** Returns the file in which all processes record their history. */
  public final Path historyFile() {
    return directory.resolve(HistoryEntry.FILE);
  }

  /** Returns the latest process of a node. */
  public final WorkerHandle on(N node) {
    return processesOf(node).getLast();
  }

  /** Returns all processes of a node so far. */
  public final List<WorkerHandle> processesOf(N node) {
    return List.copyOf(byNode.getOrDefault(node, List.of()));
  }

  /** Returns all processes so far, in the order of their start. */
  public final List<WorkerHandle> processes() {
    return List.copyOf(started);
  }

  /** Returns whether a node has a process that the test has not ended. */
  public final boolean isRunning(N node) {
    return byNode.containsKey(node) && !on(node).hasEnded();
  }

  /** Returns whether the latest process of each node meets a condition. */
  public final boolean all(List<N> nodes, Predicate<WorkerHandle> condition) {
    return nodes.stream().map(this::on).allMatch(condition);
  }

  /** Returns the sum of a counter over all processes so far. */
  public final long total(String counter) {
    return started.stream().mapToLong(process -> process.get(counter)).sum();
  }

  /** Has a node execute a command, and returns its state afterwards. */
  public final JsonNode execute(N node, String command) {
    return on(node).execute(command, timeout);
  }

  /** Stops a node gracefully, and waits until its process has exited. */
  public final void stop(N node) {
    on(node).stop(timeout);
  }

  /** Sends SIGKILL to all these nodes at once, and waits until they have exited. */
  public final void kill(List<N> nodes) {
    signal("KILL", nodes);
    nodes.forEach(node -> on(node).kill());
  }

  /** Sends a signal, such as {@code STOP} or {@code CONT}, to all these nodes at once. */
  public final void signal(String signal, List<N> nodes) {
    String script =
        nodes.stream()
            .map(node -> Long.toString(on(node).pid()))
            .collect(Collectors.joining(" ", "kill -" + signal + " ", ""));
    try (var shell = ChildProcess.inBackground(List.of("sh", "-c", script))) {
      if (!shell.awaitExit(timeout) || shell.process().exitValue() != 0) {
        throw new IllegalStateException("cannot send SIG" + signal + " to " + nodes);
      }
    }
  }

  /**
   * Waits for a condition, and fails with the states of the running processes after the timeout.
   */
  public final void await(String description, BooleanSupplier condition) {
    if (!follow(timeout, condition)) {
      throw new IllegalStateException(
          started.stream()
              .filter(process -> !process.hasEnded())
              .map(process -> "\n    " + process.name + ": " + process.state())
              .collect(Collectors.joining("", "timed out until " + description, "")));
    }
  }

  /** Waits until a list of problems is empty, and fails with that list after the timeout. */
  public final void awaitNone(String description, Supplier<List<String>> problems) {
    if (!follow(timeout, () -> problems.get().isEmpty())) {
      throw new IllegalStateException("timed out until " + description + ": " + problems.get());
    }
  }

  /** Lets the processes run for a time. */
  public final void hold(Duration time) {
    follow(time, () -> false);
  }

  /** Follows all processes until a condition holds, and returns false if a time passes first. */
  public final boolean follow(Duration limit, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    do {
      Pause.of(POLL);
      started.forEach(WorkerHandle::requireHealthy);
      onPoll();
      if (condition.getAsBoolean()) {
        return true;
      }
    } while (System.nanoTime() - startNanos < limit.toNanos());
    return false;
  }

  /** Lets a subclass react to the states while the test waits for a condition. */
  protected void onPoll() {}

  @Override
  public void close() {
    started.forEach(WorkerHandle::kill);
  }
}
