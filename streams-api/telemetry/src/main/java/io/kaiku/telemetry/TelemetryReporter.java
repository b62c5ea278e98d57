package io.kaiku.telemetry;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.telemetry.actor.RunningRole;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.DoubleSupplier;
import java.util.function.IntSupplier;
import java.util.function.Supplier;

/**
 * Sends one report for each pinned task and period, at a random time and under a throwaway PeerId.
 * It runs until it is closed or its peer stops. A peer can have one reporter. Thread-safe.
 *
 * <p>The reporter records each used period in the peer's data directory. Without such a record, it
 * skips the period in which it starts, so that a restart never causes a second report.
 */
public final class TelemetryReporter implements AutoCloseable {
  private final RunningRole running;

  private TelemetryReporter(RunningRole running) {
    this.running = running;
  }

  /** Returns a builder for the reporter of a running peer. */
  public static Builder builder(Peer peer) {
    return new Builder(peer);
  }

  /** Stops reporting, and blocks until the reporter has stopped. Idempotent. */
  @Override
  public void close() {
    running.close();
  }

  /**
   * A builder for a {@link TelemetryReporter}, with up to 16 tasks. Not thread-safe.
   *
   * <p>A measurement is called once for each period, on a virtual thread. If it throws or takes
   * more than ten seconds or an eighth of the period, that is logged, and the report is for {@link
   * TelemetryTask#UNKNOWN}. Methods throw {@link KaikuException.Misconfigured} for a task that does
   * not fit.
   */
  public static final class Builder {
    private final Peer peer;
    private final List<TelemetryTask> tasks = new ArrayList<>();
    private final Map<Bytes, IntSupplier> measurements = new HashMap<>();

    private Builder(Peer peer) {
      this.peer = Objects.requireNonNull(peer, "peer");
    }

    /** Pins a task for {@code nat-type}, {@code hole-punch} or {@code round-trip-ms}. */
    public Builder builtIn(TelemetryTask task) {
      BuiltInMetric metric =
          BuiltInMetric.named(task.metric())
              .filter(builtIn -> builtIn.fits(task.buckets()))
              .orElseThrow(
                  () ->
                      new KaikuException.Misconfigured(
                          "task",
                          "the telemetry task " + task + " is not for a built-in metric",
                          "measure it in your application, or pin a task for one of "
                              + BuiltInMetric.names()));
      Supplier<Optional<String>> measurement = metric.on(peer, task.buckets());
      return label(task, () -> measurement.get().orElse(TelemetryTask.UNKNOWN));
    }

    /**
     * Pins a task whose measurement is one of its {@linkplain TelemetryTask#buckets labels}, which
     * include {@link TelemetryTask#UNKNOWN}.
     */
    public Builder label(TelemetryTask task, Supplier<String> measurement) {
      Objects.requireNonNull(measurement, "measurement");
      tasks.add(task);
      measurements.put(
          task.config().id(),
          () -> {
            int bucket = task.buckets().indexOf(measurement.get());
            if (bucket < 0) {
              throw new IllegalArgumentException("the measurement is none of " + task.buckets());
            }
            return bucket;
          });
      return this;
    }

    /**
     * Pins a task that has {@linkplain TelemetryTask.Builder#bounds bounds}. NaN stands for {@link
     * TelemetryTask#UNKNOWN}.
     */
    public Builder number(TelemetryTask task, DoubleSupplier measurement) {
      Objects.requireNonNull(measurement, "measurement");
      NumericBuckets buckets =
          NumericBuckets.parse(task.buckets())
              .orElseThrow(
                  () ->
                      new KaikuException.Misconfigured(
                          "task",
                          "the telemetry task " + task + " has no numeric bounds",
                          "measure it with label(...)"));
      return label(
          task, () -> buckets.labelOf(measurement.getAsDouble()).orElse(TelemetryTask.UNKNOWN));
    }

    /** Starts the reporter, and blocks until it has loaded its state. */
    public TelemetryReporter start() {
      TelemetryTask.checkAll(tasks);
      return new TelemetryReporter(
          RunningRole.reporter(
              peer.runtime().handle(),
              tasks.stream().map(TelemetryTask::config).toList(),
              Map.copyOf(measurements)));
    }
  }
}
