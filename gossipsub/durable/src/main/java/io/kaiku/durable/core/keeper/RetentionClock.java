package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import org.jspecify.annotations.Nullable;

/**
 * The time of day by which a keeper expires events. It follows the system clock by slewing: it
 * never runs backwards, or faster than twice the monotonic clock. A system clock that is wrong for
 * an hour therefore deletes events at most an hour early, however large its error is.
 *
 * <p>A keeper cannot tell an outage from a jump during its restart, so it continues from the stored
 * time. It steps to a system clock that has differed for a whole retention of running time, because
 * all events from before the difference have expired by then.
 */
final class RetentionClock {
  /** A restart delays expiry by up to this time, in addition to its own duration. */
  private static final long SAVE_MS = 300_000;

  private static final int MIN_SAVES_PER_RETENTION = 16;

  private final KeeperContext context;
  private long timeMs;
  private long differingMs;
  private long advancedMs;
  private long saveDueMs = Long.MIN_VALUE;

  /** Continues from the stored time, or without one, starts at the system clock. */
  RetentionClock(KeeperContext context, SavedState.@Nullable Clock saved) {
    this.context = context;
    this.timeMs = saved == null ? context.clockMs : saved.timeMs();
    this.differingMs = saved == null ? 0 : saved.differingMs();
    this.advancedMs = context.nowMs;
    // In a store that release 1.0 has used, the horizon can be ahead of this clock.
    Manifest.Retention retention = context.manifest.retention();
    if (!retention.discardsOldest()) {
      catchUp(context.horizonMs + retention.maxAgeMs());
    }
    // The horizon is saved only with a deletion. Without it, a lone keeper that starts with a clock
    // far behind would acknowledge events that expire once the clock is corrected.
    long horizonMs = timeMs - retention.maxAgeMs();
    if (context.manifest.keepers().size() == 1 && context.isFuture(horizonMs)) {
      context.expiredByClockMs = horizonMs;
    }
  }

  long timeMs() {
    return Math.clamp(context.clockMs, timeMs, timeMs + 2 * (context.nowMs - advancedMs));
  }

  /** Returns how far the system clock is ahead. */
  long leadMs() {
    return context.clockMs - timeMs();
  }

  /** Accounts for the time since the last call. Returns whether a {@link #step} is due. */
  boolean advance() {
    differingMs = leadMs() == 0 ? 0 : differingMs + context.nowMs - advancedMs;
    timeMs = timeMs();
    advancedMs = context.nowMs;
    return differingMs >= context.manifest.retention().maxAgeMs();
  }

  /** Accepts the system clock. */
  void step() {
    timeMs = context.clockMs;
    differingMs = 0;
  }

  /**
   * Advances to a time that the agreed retention horizon proves to have passed, but not beyond the
   * system clock.
   */
  void catchUp(long confirmedMs) {
    if (Math.min(confirmedMs, context.clockMs) > timeMs()) {
      timeMs = Math.min(confirmedMs, context.clockMs);
      advancedMs = context.nowMs;
    }
  }

  void saveIfDue() {
    if (context.nowMs >= saveDueMs) {
      saveDueMs =
          context.nowMs
              + Math.min(
                  SAVE_MS, context.manifest.retention().maxAgeMs() / MIN_SAVES_PER_RETENTION);
      SavedState.putClock(context.store, new SavedState.Clock(timeMs, differingMs));
    }
  }
}
