package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.time.Instant;
import java.util.Map;

/**
 * Moves the horizon, and deletes what lies before it. The horizon advances only as far as a
 * majority of the keepers proposes, and each proposes by its {@link RetentionClock} and its {@link
 * Holds}.
 */
final class Expiry {

  /** At its size limit, a topic that discards loses about one part in so many at a time. */
  private static final int DISCARD_UNITS = 8;

  /**
   * How long the horizon must lie in the future before it counts as wrong. Until then the clock
   * does, because events that were accepted with its timestamps would expire as soon as it is
   * corrected.
   */
  private static final long RETREAT_MS = 600_000;

  private final KeeperContext context;
  private final RetentionClock clock;
  private final SubscriptionTable subscriptions;
  private final StreamIndex streams;
  private final Holds holds;
  private final RowServer rows;
  private final EarlyDeletion earlyDeletion;

  /** When the horizon was last seen not to lie in the future. */
  private long plausibleMs;

  Expiry(
      KeeperContext context,
      RetentionClock clock,
      StreamIndex streams,
      SubscriptionTable subscriptions,
      Holds holds,
      RowServer rows) {
    this.holds = holds;
    this.rows = rows;
    this.earlyDeletion = new EarlyDeletion(context, streams);
    this.context = context;
    this.clock = clock;
    this.streams = streams;
    this.subscriptions = subscriptions;
    this.plausibleMs = context.nowMs;
  }

  long proposalMs() {
    return proposalAt(context.clockMs);
  }

  private long proposalAt(long clockMs) {
    Manifest.Retention retention = context.manifest.retention();
    long byAge =
        Math.clamp(
            Math.min(clockMs, clock.timeMs()) - retention.maxAgeMs(), 0, holds.neededFromMs());
    long excess = context.store.bytes() - retention.maxBytes();
    // In a trimmed topic, the store also has removed events, so TrimLimits applies the limit.
    return retention.discardsOldest()
            && excess > 0
            && context.order.trimming().equals(Trimming.NONE)
        ? Math.max(byAge, Math.min(context.store.horizonToFree(excess), clockMs))
        : byAge;
  }

  /** Adopts another keeper's horizon, on which a majority has agreed. */
  void onReplica(long horizonMs) {
    if (horizonMs <= context.clockMs) {
      context.horizonMs = Math.max(context.horizonMs, horizonMs);
      clock.catchUp(horizonMs + context.manifest.retention().maxAgeMs());
    }
  }

  void run() {
    advanceClock();
    // A table deletes nothing by its age, so it need not distrust the clock.
    holds.update(
        context.manifest.table() != null
            ? context.clockMs
            : Math.min(context.clockMs, clock.timeMs()));
    Manifest.Retention retention = context.manifest.retention();
    if (retention.table() == null) {
      context.store.limitDeletionUnit(
          retention.discardsOldest() ? retention.maxBytes() / DISCARD_UNITS : Long.MAX_VALUE);
    }
    long beforeMs = context.order.isSealed() ? context.horizonMs : agreeOnHorizon();
    Map<StreamId, Long> expiring = context.store.expiring(beforeMs);
    if (!expiring.isEmpty()) {
      // The numbers must be durable before their batches are deleted, or readers could not count
      // what they have missed.
      expiring.forEach(this::markGone);
      streams.save();
      SavedState.putHorizon(context.store, context.horizonMs);
      context.store.sync();
    }
    context.store.dropBefore(beforeMs);
    expiring.keySet().forEach(streams::onStoreChanged);
    clock.saveIfDue();
  }

  /**
   * Moves the horizon as far as the keepers agree, and returns the time before which batches are
   * deleted. The keepers hold the same events, so they need to agree only on the time.
   */
  private long agreeOnHorizon() {
    long agreedMs = context.group.agreedClockMs();
    if (agreedMs > 0) {
      moveHorizon(proposalAt(Math.min(agreedMs, context.clockMs)));
    }
    // A stream can expire before this keeper has copied any of its events.
    for (KeptStream stream : streams.all()) {
      if (stream.lastMs < context.horizonMs && context.store.held(stream.id).isEmpty()) {
        streams.markGone(stream, Ranges.of(1, stream.stable));
      }
    }
    rows.release(holds);
    earlyDeletion.run();
    return context.group.deletableBeforeMs(context.horizonMs);
  }

  private void markGone(StreamId id, long last) {
    KeptStream stream = streams.getOrAdd(id);
    streams.markGone(stream, streams.withinLimit(stream, Ranges.of(1, last)));
  }

  private void advanceClock() {
    if (!context.isFuture(context.earliestMs())) {
      plausibleMs = context.nowMs;
    }
    if (clock.advance() || context.nowMs - plausibleMs >= RETREAT_MS) {
      clock.step();
      context.expiredByClockMs = 0;
      subscriptions.onClockStepped();
    }
  }

  private void moveHorizon(long agreedMs) {
    if (agreedMs >= context.horizonMs) {
      context.horizonMs = agreedMs;
    } else if (context.isFuture(context.horizonMs)
        && clock.timeMs() < context.horizonMs
        && agreedMs <= context.clockMs) {
      context.out.emit(
          new KeeperEvent.Warning(
              "a clock that was ahead has expired all events before "
                  + Instant.ofEpochMilli(context.horizonMs)
                  + "; the keeper now accepts events again, but deleted ones can only be restored"
                  + " from a backup"));
      context.horizonMs = agreedMs;
      SavedState.putHorizon(context.store, agreedMs);
      subscriptions.onClockStepped();
    }
  }
}
