package io.kaiku.border.core;

/**
 * Decides when a circuit should leave its current path: a shared one because the circuit is busy,
 * and a dedicated one because it is quiet or does not respond.
 */
public final class PathUse {
  /** The interval of {@link #tick}. */
  public static final long TICK_MS = 250;

  /** The rate, in bytes per second, from which a circuit is busy. */
  private static final long BUSY_RATE = 128 << 10;

  /** A circuit must be busy in this many periods in a row, so that one large message is not. */
  private static final int BUSY_PERIODS = 3;

  private static final long PERIOD_MS = 400;
  private static final long QUIET_RATE = BUSY_RATE / 8;
  private static final long QUIET_MS = 60_000;

  /** An acknowledgement may wait behind data, so a path that brings data gets this much longer. */
  private static final int BACKLOG_FACTOR = 3;

  /** What a circuit should do with its path. */
  public enum Wish {
    KEEP,
    DEDICATE,
    SHARE
  }

  private final boolean isDedicated;
  private final long maxSilentTicks;
  private long sampledBytes;
  private long sampledMs;
  private long activeMs;
  private int busyPeriods;
  private long frames = -1;
  private long acknowledgements = -1;

  /** Counts ticks instead of time, so that a pause of this process does not look like silence. */
  private long silentTicks;

  private long unacknowledgedTicks;

  /**
   * Starts to watch a new path.
   *
   * @param silenceMs how long a dedicated path may bring nothing
   */
  public PathUse(boolean isDedicated, long silenceMs, long totalBytes, long nowMs) {
    this.isDedicated = isDedicated;
    this.maxSilentTicks = silenceMs / TICK_MS;
    this.sampledBytes = totalBytes;
    this.sampledMs = nowMs;
    this.activeMs = nowMs;
  }

  /** Takes the circuit's totals so far. A shared path needs no ticks while it is idle. */
  public void tick(long totalBytes, long totalFrames, long totalAcknowledgements, long nowMs) {
    silentTicks = totalFrames == frames ? silentTicks + 1 : 0;
    unacknowledgedTicks = totalAcknowledgements == acknowledgements ? unacknowledgedTicks + 1 : 0;
    frames = totalFrames;
    acknowledgements = totalAcknowledgements;
    if (nowMs - sampledMs >= PERIOD_MS) {
      long rate = (totalBytes - sampledBytes) * 1_000 / (nowMs - sampledMs);
      busyPeriods = rate >= BUSY_RATE ? Math.min(BUSY_PERIODS, busyPeriods + 1) : 0;
      activeMs = rate >= QUIET_RATE ? nowMs : activeMs;
      sampledBytes = totalBytes;
      sampledMs = nowMs;
    }
  }

  /** Returns whether the remote peer must be asked for an acknowledgement. */
  public boolean needsProbe() {
    return isDedicated && unacknowledgedTicks > 0;
  }

  /** Returns what the last ticks call for. */
  public Wish wish() {
    if (!isDedicated) {
      return busyPeriods == BUSY_PERIODS ? Wish.DEDICATE : Wish.KEEP;
    }
    boolean isDead =
        silentTicks >= maxSilentTicks || unacknowledgedTicks >= BACKLOG_FACTOR * maxSilentTicks;
    return isDead || sampledMs - activeMs >= QUIET_MS ? Wish.SHARE : Wish.KEEP;
  }
}
