package io.kaiku.streams.internal.observe;

import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongConsumer;

/**
 * The metrics of the operations with one set of tags. It counts all of them. Two readings of the
 * clock and a histogram cost a noticeable part of a small event, so at a high rate it times only a
 * random sample. Thread-safe.
 */
final class OperationMeter {
  /** The operations a second above which only a sample is timed. */
  private static final long HIGH_RATE = 10_000;

  static final int SAMPLE_WEIGHT = 32;

  private static final long PERIOD_NANOS = 250_000_000;

  final LongAdder errors = new LongAdder();

  private final LongAdder started = new LongAdder();
  private final LongConsumer durations;
  private volatile boolean isSampling;
  private volatile long periodStartNanos;
  private long startedBeforePeriod;

  OperationMeter(LongConsumer durations, long nowNanos) {
    this.durations = durations;
    this.periodStartNanos = nowNanos;
  }

  /** Counts an operation, and returns for how many its duration stands, or 0 not to time it. */
  int start() {
    started.increment();
    if (!isSampling) {
      return 1;
    }
    return ThreadLocalRandom.current().nextInt(SAMPLE_WEIGHT) == 0 ? SAMPLE_WEIGHT : 0;
  }

  /** Records the duration of an operation that has just ended. */
  void record(long nanos, long nowNanos) {
    durations.accept(nanos);
    advance(nowNanos);
  }

  /** Returns the number of operations so far. After a burst, this also ends the sampling. */
  long count(long nowNanos) {
    advance(nowNanos);
    return started.sum();
  }

  /** Decides anew whether to sample, if that is due. */
  void advance(long nowNanos) {
    if (nowNanos - periodStartNanos >= PERIOD_NANOS) {
      endPeriod(nowNanos);
    }
  }

  private synchronized void endPeriod(long nowNanos) {
    long elapsedNanos = nowNanos - periodStartNanos;
    if (elapsedNanos >= PERIOD_NANOS) {
      long total = started.sum();
      isSampling = (total - startedBeforePeriod) * 1e9 / elapsedNanos > HIGH_RATE;
      startedBeforePeriod = total;
      periodStartNanos = nowNanos;
    }
  }
}
