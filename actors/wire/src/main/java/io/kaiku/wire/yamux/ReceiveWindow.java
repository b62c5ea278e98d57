package io.kaiku.wire.yamux;

/**
 * The auto-tuned receive window of one substream (Yamux, "Flow Control").
 *
 * <p>The window is the sum of three parts: the credit that the remote peer has left, the bytes that
 * were received but are unread, and the bytes that the application has consumed but that have not
 * been credited yet. A window update credits the last part. Uncredited bytes reduce throughput, so
 * updates are sent in steps that are small relative to the window. If the remote peer is low on
 * credit, any consumed bytes are credited after one second, because some implementations fail a
 * write after five seconds without an update.
 *
 * <p>The window doubles when half of it is consumed within two round trips, which shows that the
 * window limits throughput and not the network or the application. If that half arrived in a burst
 * much shorter than a round trip, the path has more capacity still, and the window grows by as much
 * as the burst is shorter.
 *
 * <p>A window that is far larger than its traffic needs shrinks as it is used, by crediting only
 * half of what was consumed. Otherwise one burst on a long-lived substream would hold the budget of
 * the others for good.
 */
final class ReceiveWindow {
  private static final int MIN_STEP = 128 * 1024;
  private static final int LOW_CREDIT_STEP = 64 * 1024;
  private static final long LOW_CREDIT_DELAY_NANOS = 1_000_000_000L;

  /** The lower bound for the round-trip time, because a busy event loop adds this much delay. */
  private static final long MIN_RTT_NANOS = 1_000_000L;

  private static final int MAX_GROWTH_FACTOR = 8;

  /** The pause between two Data frames that ends a burst. */
  private static final long BURST_GAP_NANOS = 5_000_000L;

  private static final long MIN_IDLE_STEP_NANOS = 100_000_000L;

  private int size = YamuxConfig.INITIAL_WINDOW;
  private int credit = YamuxConfig.INITIAL_WINDOW;
  private int unread;
  private long updatedNanos;
  private int epochBytes;
  private long epochNanos;
  private long burstBytes;
  private long burstStartNanos;
  private long burstEndNanos;

  ReceiveWindow(long nowNanos) {
    updatedNanos = nowNanos;
    epochNanos = nowNanos;
    burstStartNanos = nowNanos;
    burstEndNanos = nowNanos;
  }

  /** Accounts for a Data frame, whose size must not exceed {@link #credit}. */
  void onDataFrame(int bytes, long nowNanos) {
    if (nowNanos - burstEndNanos > BURST_GAP_NANOS) {
      burstBytes = 0;
      burstStartNanos = nowNanos;
    }
    burstBytes += bytes;
    burstEndNanos = nowNanos;
    credit -= bytes;
    unread += bytes;
  }

  void consumed(int bytes) {
    if (bytes < 0 || bytes > unread) {
      throw new IllegalArgumentException(
          bytes + " bytes consumed of " + unread + " that were received");
    }
    unread -= bytes;
  }

  /** Returns whether over a quarter of the window is in use, so that an update will soon be due. */
  boolean isBusy() {
    return credit < size - size / 4;
  }

  boolean isUpdateDue(long nowNanos) {
    int uncredited = uncredited();
    return uncredited >= Math.max(MIN_STEP, size / 16)
        || (uncredited > 0
            && credit < size / 4
            && (uncredited >= LOW_CREDIT_STEP || lowCreditDelayElapsed(nowNanos)));
  }

  /**
   * Credits the consumed bytes and adds {@code growth} to the window. Returns the delta to send in
   * the window update.
   */
  int update(long nowNanos, int growth) {
    int granted = uncredited() + growth;
    size += growth;
    credit += granted;
    updatedNanos = nowNanos;
    return granted;
  }

  /** Returns how much the window should grow with the next update, up to {@code maxSize}. */
  int wantedGrowth(long nowNanos, long rttNanos, int maxSize) {
    epochBytes += uncredited();
    if (epochBytes < size / 2) {
      return 0;
    }
    boolean windowLimited =
        rttNanos > 0 && nowNanos - epochNanos < 2 * Math.max(rttNanos, MIN_RTT_NANOS);
    epochBytes = 0;
    epochNanos = nowNanos;
    return windowLimited ? (int) Math.min(size * growthFactor(rttNanos), maxSize) - size : 0;
  }

  /** Returns how much the window should shrink with the next update. */
  int surplus(long nowNanos, long rttNanos) {
    boolean isSlow = nowNanos - updatedNanos > Math.max(MIN_IDLE_STEP_NANOS, 2 * rttNanos);
    return isSlow && credit >= size - size / 4 ? Math.min(grown(), uncredited() / 2) : 0;
  }

  /** Returns the factor that makes the window twice the product of the burst's rate and the RTT. */
  private long growthFactor(long rttNanos) {
    long burstNanos = Math.max(burstEndNanos - burstStartNanos, MIN_RTT_NANOS);
    return burstBytes < size / 2 ? 2 : Math.clamp(rttNanos / burstNanos, 2L, MAX_GROWTH_FACTOR);
  }

  /** Returns how much the window has grown beyond its initial size. */
  int grown() {
    return size - YamuxConfig.INITIAL_WINDOW;
  }

  /** Returns the window size in bytes. */
  int size() {
    return size;
  }

  /** Returns the number of bytes that the remote peer may still send. */
  int credit() {
    return credit;
  }

  /**
   * Returns the number of bytes that were received or declared in a frame header, but not yet
   * consumed.
   */
  int unread() {
    return unread;
  }

  private int uncredited() {
    return size - credit - unread;
  }

  private boolean lowCreditDelayElapsed(long nowNanos) {
    return nowNanos - updatedNanos >= LOW_CREDIT_DELAY_NANOS;
  }
}
