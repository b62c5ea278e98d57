package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.WorkerCluster;
import io.kaiku.lab.faults.WorkerHandle;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Processes of {@link Service} in the namespaces of the lab. */
class LabCluster<N> extends WorkerCluster<N> {
  /** Creates a cluster without processes, whose files go to a directory. */
  LabCluster(Path directory) {
    this(directory, Duration.ofMinutes(2));
  }

  LabCluster(Path directory, Duration timeout) {
    super(directory, timeout);
  }

  /** Starts a process with some JVM options, and sends it commands without waiting for them. */
  final WorkerHandle start(
      N node, String namespace, List<String> options, Service.Setup setup, String... commands) {
    launch(node, Lab.javaCommand(namespace, options, Service.class), setup);
    Stream.of(commands).forEach(on(node)::send);
    return on(node);
  }

  /** Has each of some nodes execute a command. They run at the same time. */
  final void executeAll(List<N> nodes, String command) {
    nodes.forEach(node -> on(node).send(command));
    await(nodes + " have completed '" + command + "'", () -> all(nodes, WorkerHandle::isIdle));
  }

  /** Waits until a number in the state of each node has a value. */
  final void awaitField(List<N> nodes, String field, long value) {
    await(
        nodes + " have " + field + " = " + value,
        () -> all(nodes, process -> process.state().has(field) && process.get(field) == value));
  }

  /** Returns a task that passes the new entries of the history to a consumer. */
  final Runnable reader(Consumer<HistoryEntry> consumer) {
    var file = new HistoryFile.Reader(historyFile());
    return () -> file.readNew(line -> consumer.accept(HistoryEntry.parse(line)));
  }
}
