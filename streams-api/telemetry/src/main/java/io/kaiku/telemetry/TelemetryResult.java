package io.kaiku.telemetry;

import io.kaiku.telemetry.core.BatchResult;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/** The histogram of one period of a task, or the reason why there is none. Immutable. */
public final class TelemetryResult {
  private final TelemetryTask task;
  private final BatchResult result;

  TelemetryResult(TelemetryTask task, BatchResult result) {
    this.task = task;
    this.result = result;
  }

  /** Returns the start of the period. */
  public Instant start() {
    return Instant.ofEpochMilli(task.config().parameters().startMs(result.period()));
  }

  /** Returns the exclusive end of the period. */
  public Instant end() {
    return start().plus(task.period());
  }

  /**
   * Returns the exact number of reports in the histogram. For a withheld period, it includes those
   * that were never verified.
   */
  public int reports() {
    return result.reports();
  }

  /** Returns the number of reports that failed verification. */
  public int rejected() {
    return result.rejected();
  }

  /**
   * Returns the count of each bucket in the task's order, or an empty map if the period was
   * withheld. A count includes {@linkplain TelemetryTask#errorBound noise} with a mean of zero, so
   * it can be negative.
   */
  public SequencedMap<String, Long> counts() {
    SequencedMap<String, Long> counts = new LinkedHashMap<>();
    for (int bucket = 0; bucket < result.counts().size(); bucket++) {
      counts.put(task.buckets().get(bucket), result.counts().get(bucket));
    }
    return Collections.unmodifiableSequencedMap(counts);
  }

  /** Returns why the period has no counts, such as too few reports. */
  public Optional<String> withheld() {
    return Optional.of(result.withheld()).filter(reason -> !reason.isEmpty());
  }

  @Override
  public String toString() {
    return task + " from " + start() + ": " + withheld().orElseGet(() -> counts().toString());
  }
}
