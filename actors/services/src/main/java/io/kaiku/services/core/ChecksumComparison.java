package io.kaiku.services.core;

/** Decides when to compare checksums with one neighbour, and whether an offer has been lost. */
final class ChecksumComparison {
  private static final long INTERVAL_MS = 20_000;

  /** The delay of a second comparison, which shows whether a change was only in transit. */
  private static final long CONFIRM_MS = 5_000;

  /** After this many different checksums in a row, a loss is assumed even if they keep changing. */
  private static final int MAX_DIFFERENCES = 6;

  private long dueMs;
  private long lastDifference;

  /** The number of comparisons in a row in which the checksums differed. */
  private int differences;

  ChecksumComparison(long nowMs) {
    restart(nowMs);
  }

  /** Puts off the next comparison, because the checksums are known to be equal. */
  void restart(long nowMs) {
    differences = 0;
    dueMs = nowMs + INTERVAL_MS;
  }

  boolean startIfDue(long nowMs) {
    boolean due = nowMs - dueMs >= 0;
    if (due) {
      dueMs = nowMs + INTERVAL_MS;
    }
    return due;
  }

  /**
   * Takes the difference of the two checksums. A lost offer causes the same one twice in a row,
   * while changes in transit cause another one each time.
   */
  boolean showsLoss(long difference, long nowMs) {
    differences = difference == 0 ? 0 : differences + 1;
    boolean lost =
        differences == MAX_DIFFERENCES || (differences > 1 && difference == lastDifference);
    lastDifference = difference;
    if (lost) {
      differences = 0;
    } else if (differences == 1) {
      dueMs = nowMs + CONFIRM_MS;
    }
    return lost;
  }
}
