package io.kaiku.telemetry.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.telemetry.core.ReportedPeriods;
import io.kaiku.telemetry.core.ReporterMachine;
import io.kaiku.telemetry.core.TaskConfig;
import io.kaiku.telemetry.core.TelemetryCommand;
import io.kaiku.telemetry.core.TelemetryEvent;
import io.kaiku.telemetry.core.TelemetryMachine;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes measurements on virtual threads, and sends reports under throwaway identities. */
final class ReporterRole implements TelemetryRole {
  private static final Logger LOG = LoggerFactory.getLogger(ReporterRole.class);

  private final PeerHandle peer;
  private final List<TaskConfig> tasks;
  private final Map<Bytes, IntSupplier> measurements;
  private final ReportedPeriods reported;
  private final Map<Bytes, Thread> overdue = new ConcurrentHashMap<>();
  private final LogThrottle failures = new LogThrottle();

  ReporterRole(
      PeerHandle peer,
      List<TaskConfig> tasks,
      Map<Bytes, IntSupplier> measurements,
      @Nullable Disk disk) {
    this.peer = peer;
    this.tasks = tasks;
    this.measurements = measurements;
    this.reported = new ReportedPeriods(disk);
  }

  @Override
  public TelemetryMachine machine(ProtocolContext context) throws IOException {
    Tools tools = context.tools();
    return new ReporterMachine(tasks, reported, tools.random(), tools.clock().nowMs());
  }

  @Override
  public Carrier<TelemetryMessage> carrier() {
    return new UploadCarrier(peer, tasks);
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public void onEvent(TelemetryEvent event, Consumer<TelemetryCommand> machine) {
    if (event instanceof TelemetryEvent.Measure(TaskConfig task, long period)) {
      var unused =
          measure(task)
              .exceptionally(failure -> bucketOfFailure(task, failure))
              .thenAccept(
                  bucket -> machine.accept(new TelemetryCommand.Measured(task, period, bucket)));
    }
  }

  /** Logs a failed measurement, and returns the bucket {@code unknown}. */
  private int bucketOfFailure(TaskConfig task, Throwable failure) {
    if (failures.record(1, peer.tools().clock().nowMs()) > 0) {
      LOG.warn("telemetry task {}: the measurement failed, so it counts as unknown", task, failure);
    }
    return task.parameters().buckets().size() - 1;
  }

  /**
   * Runs a measurement, and interrupts it after the timeout. If it ignores that, the task gets no
   * other thread until it has returned.
   */
  private CompletableFuture<Integer> measure(TaskConfig task) {
    Thread earlier = overdue.get(task.id());
    if (earlier != null && earlier.isAlive()) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("the measurement of an earlier period has not returned"));
    }
    IntSupplier measurement = Objects.requireNonNull(measurements.get(task.id()));
    var bucket = new CompletableFuture<Integer>();
    Thread thread =
        Thread.ofVirtual()
            .name("kaiku-telemetry")
            .uncaughtExceptionHandler((self, failure) -> bucket.completeExceptionally(failure))
            .start(() -> bucket.complete(measurement.getAsInt()));
    return bucket
        .orTimeout(task.parameters().measureTimeoutMs(), TimeUnit.MILLISECONDS)
        .whenComplete(
            (value, failure) -> {
              if (failure instanceof TimeoutException) {
                overdue.put(task.id(), thread);
                thread.interrupt();
              }
            });
  }
}
