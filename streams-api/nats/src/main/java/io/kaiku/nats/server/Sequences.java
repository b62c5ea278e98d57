package io.kaiku.nats.server;

import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.util.Comparator;

/**
 * The sequences of a stream that have messages. A duplicate takes up an offset of the topic, so
 * counts of messages come from here, and never from a difference of sequences.
 *
 * @param first the sequence of the oldest message, or one more than {@code last} if there is none
 * @param last the sequence of the last message that was stored, or 0
 * @param isComplete whether each other sequence between these two has a message
 * @param report that of the keeper that is furthest in storing events, and then in removing them
 */
record Sequences(
    long first, long last, Duplicates duplicates, boolean isComplete, Wire.Report report) {
  static final Sequences UNKNOWN =
      new Sequences(1, 0, Duplicates.NONE, false, Wire.Report.getDefaultInstance());

  /** Keepers apply a purge only within a few seconds, so it takes the purged sequence too. */
  static Sequences of(Inspection.Reports status, long purged) {
    Wire.Report report =
        status.reports().values().stream()
            .map(KeeperStatus::report)
            .max(
                Comparator.comparingLong((Wire.Report one) -> -one.getBehind())
                    .thenComparingLong(Wire.Report::getLastOffset)
                    .thenComparingLong(one -> -one.getHeld())
                    .thenComparing(one -> one.getOffsets().getComplete()))
            .orElse(Wire.Report.getDefaultInstance());
    Duplicates duplicates;
    try {
      duplicates = Duplicates.fromWire(report.getOffsets().getDuplicatesList());
    } catch (MalformedException e) {
      throw Causes.attach(ApiError.unavailable("a keeper has sent an invalid report"), e);
    }
    long last = status.lastOffset();
    long oldest =
        report.getOffsets().getFirst() > 0
            ? report.getOffsets().getFirst()
            : last - report.getHeld() + 1;
    return new Sequences(
        Math.min(last + 1, duplicates.firstEventFrom(Math.max(oldest, purged + 1))),
        last,
        duplicates,
        report.getOffsets().getComplete() && report.getLastOffset() == last,
        report);
  }

  /** Returns the number of messages that follow a sequence. */
  long countAfter(long sequence) {
    return duplicates.eventsIn(Math.max(first, sequence + 1), last);
  }

  /** Returns the highest sequence that some number of messages follow, or a lower one than all. */
  long beforeLast(long messages) {
    long low = first - 1;
    for (long high = last; low < high; ) {
      long middle = high - (high - low) / 2;
      if (countAfter(middle) >= messages) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }
}
