package io.kaiku.telemetry.core;

/** The commands and timers of the telemetry machines. A timer is a command that is deferred. */
public sealed interface TelemetryCommand {
  /** Starts the timers of a new machine. */
  record Start() implements TelemetryCommand {}

  /** Makes a machine compare the clock with its schedule for a task. */
  record Tick(TaskConfig task) implements TelemetryCommand {
    /** The longest time between ticks. A timer does not count the time in which a host sleeps. */
    static final long MAX_INTERVAL_MS = 60_000;
  }

  /** Gives the reporter the result of {@link TelemetryEvent.Measure}. */
  record Measured(TaskConfig task, long period, int bucket) implements TelemetryCommand {
    /** Leaves out the bucket, which no log may show. */
    @Override
    public String toString() {
      return "Measured[" + task + "]";
    }
  }

  /** Makes the reporter send a report again. */
  record Resend(TaskConfig task, TelemetryMessage.Upload upload, int attempt)
      implements TelemetryCommand {}

  /** Makes the leader continue with the helper after a failure. */
  record Resume(TaskConfig task) implements TelemetryCommand {}
}
