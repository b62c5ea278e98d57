package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;

/** The requests and responses between a reporter and the leader, and between the aggregators. */
public sealed interface TelemetryMessage {
  /** The number of reports in one {@link Verify}. */
  int MAX_JOB_REPORTS = 64;

  /** A request about one period of a task. */
  sealed interface Request extends TelemetryMessage {
    Bytes taskId();

    long period();
  }

  /** Delivers a report to the leader. Repeating it is harmless. */
  record Upload(Bytes taskId, long period, Bytes report) implements Request {}

  /** The response to an {@link Upload} that the leader has stored. */
  record Accepted() implements TelemetryMessage {}

  /**
   * Passes the next reports of a period to the helper.
   *
   * @param job counts from 0, which makes the helper discard its batch
   */
  record Verify(Bytes taskId, long period, int job, List<Bytes> reports) implements Request {}

  /** Has Prio3's verifier message for each report of a job, or empty bytes for a rejected one. */
  record Verified(List<Bytes> messages) implements TelemetryMessage {}

  /** Requests the helper's aggregate share of a batch with this size and checksum. */
  record Collect(Bytes taskId, long period, int size, Bytes checksum) implements Request {}

  /** Has the helper's aggregate share, with its noise. */
  record Collected(Bytes aggregateShare) implements TelemetryMessage {}

  /** The response to any request that had no effect. */
  record Refused(RefusalCode refusal) implements TelemetryMessage {}
}
