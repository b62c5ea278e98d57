package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.telemetry.core.prio3.Field128;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;
import java.io.IOException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The leader's pass over the reports of one closed period. It is kept in memory only: a repeated
 * pass sends the same requests, so it reveals nothing new and ends with the same batch.
 */
final class LeaderAggregation {
  private record Sent(SealedReport report, Prio3Histogram.Verification verification) {}

  private final AggregatorKeys keys;
  private final TaskConfig task;
  private final LeaderStore store;
  private final long period;
  private final ReportBatch batch;
  private final List<Sent> sent = new ArrayList<>();
  private int job;
  private int rejected;

  LeaderAggregation(AggregatorKeys keys, LeaderStore store, long period) {
    this.keys = keys;
    this.task = keys.task();
    this.store = store;
    this.period = period;
    this.batch = new ReportBatch(task.parameters());
  }

  /** Returns whether enough reports are left to reach the minimum batch size. */
  boolean isLargeEnough() {
    return store.size(period) - rejected >= task.parameters().minBatch();
  }

  boolean isVerified() {
    return job * TelemetryMessage.MAX_JOB_REPORTS >= store.size(period);
  }

  /** Returns the request that is due, which stays the same until it has succeeded. */
  TelemetryMessage request() throws IOException {
    if (isVerified()) {
      return new TelemetryMessage.Collect(task.id(), period, batch.size(), batch.checksum());
    }
    sent.clear();
    List<Bytes> forwarded = new ArrayList<>();
    for (Bytes stored : store.read(period, job * TelemetryMessage.MAX_JOB_REPORTS)) {
      try {
        SealedReport report = SealedReport.decode(task, stored);
        Prio3Histogram.Verification verification = keys.verifyInit(period, report);
        sent.add(new Sent(report, verification));
        forwarded.add(report.forwarded(verification.verifierShare()).encode());
      } catch (MalformedException invalid) {
        // It is counted as rejected when the job ends.
      }
    }
    return new TelemetryMessage.Verify(task.id(), period, job, forwarded);
  }

  /**
   * Adds the reports that the helper has accepted.
   *
   * @throws MalformedException if the response does not fit the job; this pass is then unusable
   */
  void onVerified(List<Bytes> messages) throws MalformedException {
    if (isVerified() || messages.size() != sent.size()) {
      throw new MalformedException("it has verified other reports than it was sent");
    }
    for (int i = 0; i < messages.size(); i++) {
      if (!messages.get(i).isEmpty()) {
        batch.add(sent.get(i).report(), sent.get(i).verification().finish(messages.get(i)));
      }
    }
    job++;
    rejected = Math.min(job * TelemetryMessage.MAX_JOB_REPORTS, store.size(period)) - batch.size();
  }

  /**
   * Adds the leader's noise and the helper's share.
   *
   * @throws MalformedException if the share is not a vector of the task, or comes too early
   */
  BatchResult onCollected(Bytes helperShare, RandomGenerator random) throws MalformedException {
    if (!isVerified()) {
      throw new MalformedException("it has sent its share before all reports were verified");
    }
    Field128[] share = Field128.decode(helperShare, task.parameters().buckets().size());
    var limit = BigInteger.valueOf(batch.size() + task.parameters().noise().limitOfTwo());
    List<Long> counts = new ArrayList<>();
    for (Field128 sum : Field128.add(batch.withNoise(random), share)) {
      BigInteger count = sum.toSigned();
      if (count.abs().compareTo(limit) > 0) {
        // This is final. Another attempt would let the helper test guesses against new noise.
        return withheld("the helper's share gives impossible counts");
      }
      counts.add(count.longValue());
    }
    return new BatchResult(period, batch.size(), rejected, counts, "");
  }

  BatchResult withheld(String reason) {
    return new BatchResult(period, store.size(period) - rejected, rejected, List.of(), reason);
  }
}
