package io.kaiku.node.carrier.core;

import io.kaiku.wire.yamux.ReceiveBudget;
import org.jspecify.annotations.Nullable;

/**
 * Limits the unacknowledged bytes of a link to a little more than its path holds, which is the
 * measured delivery rate times the round trip. A larger window would only fill buffers, in which
 * all traffic of the connection waits. Not thread-safe.
 *
 * <p>The bytes beyond the minimum are borrowed from a budget while they are unacknowledged, so an
 * idle link holds nothing, and stalled links together hold no more than the budget.
 */
public final class LinkWindow {
  /**
   * The window as a multiple of the bandwidth-delay product, if every acknowledgement of a
   * measurement round shows queueing delay.
   */
  private static final double GAIN = 1.25;

  /**
   * The multiple after a round without lasting queueing delay, when the path may hold much more.
   */
  private static final double PROBING_GAIN = 2;

  /**
   * Covers short pauses of either process. It is also the shortest time that a rate is measured.
   */
  private static final long HEADROOM_MS = 20;

  /** The share by which the window may grow in the first round that calls for more. */
  private static final double FIRST_GROWTH = 1.0 / 16;

  private static final int BORROW_STEP_BYTES = 256 << 10;

  /**
   * The minimum interval at which the link is drained to measure its round trip without queueing.
   */
  private static final long DRAIN_INTERVAL_MS = 10_000;

  /** A link that takes longer to drain could be taken for stalled. */
  private static final long MAX_DRAIN_MS = 500;

  private final int minBytes;
  private @Nullable ReceiveBudget budget;
  private long targetBytes;
  private double growth = FIRST_GROWTH;
  private long borrowedBytes;
  private long roundStartMs;
  private long roundBytes;
  private long leastDelayMs = Long.MAX_VALUE;
  private long nextDrainMs;
  private boolean draining;
  private boolean drained;

  /**
   * Creates a window of the minimum size.
   *
   * @param budget null if the window must not grow
   */
  public LinkWindow(int minBytes, @Nullable ReceiveBudget budget) {
    this.minBytes = minBytes;
    this.budget = budget;
    this.targetBytes = minBytes;
  }

  /** Returns whether one more frame may be sent, and borrows what is needed for that. */
  boolean makeRoom(long unacknowledgedBytes) {
    if (draining || unacknowledgedBytes >= targetBytes) {
      return false;
    }
    long lacking = unacknowledgedBytes - minBytes - borrowedBytes;
    if (lacking < 0) {
      return true;
    }
    if (budget == null || !budget.reserveGrowth(lacking + BORROW_STEP_BYTES, borrowedBytes)) {
      return false;
    }
    borrowedBytes += lacking + BORROW_STEP_BYTES;
    return true;
  }

  /**
   * Measures the delivery rate, and releases to the budget the bytes that are no longer needed.
   *
   * @param delayMs how long this acknowledgement has taken
   * @param roundTripMs the round trip without queueing
   */
  void onAcknowledged(
      long bytes, long unacknowledgedBytes, long delayMs, long roundTripMs, long nowMs) {
    long spare = borrowedBytes - Math.max(0, unacknowledgedBytes - minBytes);
    if (budget != null && spare > 0) {
      budget.release(spare);
      borrowedBytes -= spare;
    }
    roundBytes += bytes;
    leastDelayMs = Math.min(leastDelayMs, delayMs);
    long elapsedMs = nowMs - roundStartMs;
    if (elapsedMs >= Math.max(HEADROOM_MS, leastDelayMs)) {
      double gain = leastDelayMs < roundTripMs + HEADROOM_MS / 2 ? PROBING_GAIN : GAIN;
      long wanted = (long) (roundBytes * (gain * roundTripMs + HEADROOM_MS) / elapsedMs);
      resizeTowards(wanted);
      // A full window of the minimum size is either queued on a slow path, or too small for a path
      // that has become longer. Only an empty link shows which.
      if (targetBytes == minBytes
          && budget != null
          && unacknowledgedBytes + bytes >= minBytes
          && leastDelayMs > GAIN * roundTripMs + HEADROOM_MS
          && leastDelayMs < MAX_DRAIN_MS
          && nowMs >= nextDrainMs) {
        draining = true;
        nextDrainMs = nowMs + DRAIN_INTERVAL_MS;
      }
      roundStartMs = nowMs;
      roundBytes = 0;
      leastDelayMs = Long.MAX_VALUE;
    }
    drained = draining && unacknowledgedBytes == 0;
    draining &= !drained;
  }

  /**
   * Limits the effect of a single round. A pause of either process lowers one round's rate, and
   * then empties the queue and bunches the acknowledgements as if the path had become faster. The
   * window therefore shrinks slowly, and grows quickly only if several rounds call for it.
   */
  private void resizeTowards(long wantedBytes) {
    long maxBytes = (long) (targetBytes * (1 + growth));
    if (wantedBytes > maxBytes) {
      growth = Math.min(1, 2 * growth);
    } else if (wantedBytes <= targetBytes) {
      growth = FIRST_GROWTH;
    }
    targetBytes = Math.clamp(wantedBytes, Math.max(minBytes, targetBytes * 7 / 8), maxBytes);
  }

  /** Returns whether the delay of the next acknowledgement replaces the known round trip. */
  boolean hasDrained() {
    return drained;
  }

  /** Stops borrowing, and returns the borrowed bytes, which the caller must release. */
  long close() {
    long bytes = borrowedBytes;
    borrowedBytes = 0;
    budget = null;
    return bytes;
  }
}
