package io.kaiku.telemetry.core;

import java.util.List;

/** The events of the telemetry machines. */
public sealed interface TelemetryEvent {
  /** Requests a measurement, which must be returned once as {@link TelemetryCommand.Measured}. */
  record Measure(TaskConfig task, long period) implements TelemetryEvent {}

  /**
   * The state of a task at its leader.
   *
   * @param results the retained results, newest first
   * @param pendingReports the stored reports of periods without a result
   * @param problem why aggregation is stalled, or empty
   */
  record LeaderState(
      TaskConfig task, List<BatchResult> results, long pendingReports, String problem)
      implements TelemetryEvent {}

  /** Adds to a counter, whose name is a constant. */
  record Counted(String name, long times) implements TelemetryEvent {}

  /** A failure that the operator should see. */
  record Problem(TaskConfig task, String description) implements TelemetryEvent {}
}
