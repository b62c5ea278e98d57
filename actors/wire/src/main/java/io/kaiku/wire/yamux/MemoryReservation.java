package io.kaiku.wire.yamux;

/**
 * One session's reservation in the shared {@link ReceiveBudget}. It covers the bytes queued for
 * sending, plus the larger of the unread bytes and the total window growth, because that much data
 * may arrive at any time.
 */
public final class MemoryReservation {
  /**
   * The bytes that each session may buffer without a reservation, so that control protocols work
   * under any load.
   */
  static final int FREE = 16 * 1024;

  private static final int STEP = 64 * 1024;
  private static final int MAX_SURPLUS = 1024 * 1024;

  private final ReceiveBudget budget;
  private final long maxGrown;
  private long reserved;
  private long grown;

  /**
   * Creates an empty reservation.
   *
   * @param maxGrown the limit on the total growth of the session's windows, in bytes
   */
  public MemoryReservation(ReceiveBudget budget, long maxGrown) {
    this.budget = budget;
    this.maxGrown = maxGrown;
  }

  /** Extends the reservation to cover these totals. Returns false if the budget is exhausted. */
  public boolean tryReserve(long unread, long queued) {
    return reserve(required(grown, unread, queued));
  }

  /** Releases the part of the reservation that these totals no longer need. */
  public void releaseUnused(long unread, long queued) {
    long required = required(grown, unread, queued);
    if (required < reserved && (unread + queued <= FREE || reserved - required > MAX_SURPLUS)) {
      budget.release(reserved - required);
      reserved = required;
    }
  }

  /**
   * Reserves memory for window growth of up to {@code maxBytes}. Returns the growth allowed,
   * possibly 0.
   */
  int grow(int maxBytes, long unread, long queued) {
    int bytes = (int) Math.min(maxBytes, maxGrown - grown);
    if (bytes == 0) {
      return 0;
    }
    long required = required(grown + bytes, unread, queued);
    if (required > reserved) {
      if (!budget.reserveGrowth(required - reserved, reserved)) {
        return 0;
      }
      reserved = required;
    }
    grown += bytes;
    return bytes;
  }

  /** Removes the window growth of a substream that has ended or shrunk. */
  void releaseGrowth(int bytes) {
    grown -= bytes;
  }

  /** Releases the whole reservation. */
  public void close() {
    budget.release(reserved);
    reserved = 0;
    grown = 0;
  }

  private static long required(long grown, long unread, long queued) {
    long held = Math.max(grown, unread) + queued;
    return Math.max(grown, (Math.max(0, held - FREE) + STEP - 1) / STEP * STEP);
  }

  private boolean reserve(long required) {
    if (required <= reserved) {
      return true;
    }
    if (!budget.reserve(required - reserved, reserved)) {
      return false;
    }
    reserved = required;
    return true;
  }
}
