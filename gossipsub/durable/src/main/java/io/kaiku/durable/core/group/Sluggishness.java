package io.kaiku.durable.core.group;

/**
 * Notices that a keeper spends most of its time in slow steps, none of which is long enough to
 * count as a hang.
 */
final class Sluggishness {
  private static final long SLOW_STEP_MS = 1_500;

  /** The time in slow steps, less the other time since, at which a keeper is sluggish. */
  private static final long LIMIT_MS = 6_000;

  /** A single step, such as a pause of the process, is not enough. */
  private static final long MAX_PER_STEP_MS = 4_000;

  private long tickedMs;
  private long lostMs;

  Sluggishness(long nowMs) {
    tickedMs = nowMs;
  }

  void tick(long nowMs) {
    long gapMs = nowMs - tickedMs;
    tickedMs = nowMs;
    lostMs =
        Math.clamp(
            lostMs + (gapMs >= SLOW_STEP_MS ? Math.min(gapMs, MAX_PER_STEP_MS) : -gapMs),
            0,
            LIMIT_MS + MAX_PER_STEP_MS);
  }

  boolean isSluggish() {
    return lostMs >= LIMIT_MS;
  }
}
