package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/**
 * Moves the horizon, and deletes what lies before it. The horizon advances only as far as a
 * majority of the keepers proposes, and each proposes by its {@link RetentionClock}.
 */
final class Expiry {

  /**
   * How long a proposal counts. Otherwise clocks that were wrong at different times could form a
   * majority.
   */
  private static final long PROPOSAL_MS = 2_000;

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
  private final Map<PeerId, Proposal> proposals = new HashMap<>();

  /** When the horizon was last seen not to lie in the future. */
  private long plausibleMs;

  private record Proposal(long horizonMs, long receivedMs) {}

  Expiry(
      KeeperContext context,
      RetentionClock clock,
      StreamIndex streams,
      SubscriptionTable subscriptions) {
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
    long byAge = Math.max(0, Math.min(clockMs, clock.timeMs()) - retention.maxAgeMs());
    long excess = context.store.bytes() - retention.maxBytes();
    return retention.discardsOldest() && excess > 0
        ? Math.max(byAge, Math.min(context.store.horizonToFree(excess), clockMs))
        : byAge;
  }

  /** Records another keeper's proposal, and adopts its horizon, on which a majority has agreed. */
  void onReplica(PeerId keeper, long proposalMs, long horizonMs) {
    proposals.put(keeper, new Proposal(proposalMs, context.nowMs));
    if (horizonMs <= context.clockMs) {
      context.horizonMs = Math.max(context.horizonMs, horizonMs);
      clock.catchUp(horizonMs + context.manifest.retention().maxAgeMs());
    }
  }

  void run() {
    advanceClock();
    Manifest.Retention retention = context.manifest.retention();
    context.store.limitDeletionUnit(
        retention.discardsOldest() ? retention.maxBytes() / DISCARD_UNITS : Long.MAX_VALUE);
    long beforeMs = context.group == null ? agreeByProposals() : agreeByClocks(context.group);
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

  /** Moves the horizon, and returns the time before which batches are deleted. */
  private long agreeByProposals() {
    proposals.put(context.self, new Proposal(proposalMs(), context.nowMs));
    context.manifest.keepers().keySet().stream()
        .map(proposals::get)
        .filter(proposal -> proposal != null && context.nowMs - proposal.receivedMs <= PROPOSAL_MS)
        .map(Proposal::horizonMs)
        .sorted(Comparator.reverseOrder())
        .skip(context.manifest.majority() - 1L)
        .findFirst()
        .ifPresent(this::moveHorizon);
    return context.horizonMs;
  }

  /**
   * The keepers of an ordered topic hold the same events, so they need to agree only on the time.
   */
  private long agreeByClocks(GroupView group) {
    long agreedMs = group.agreedClockMs();
    if (agreedMs > 0) {
      moveHorizon(proposalAt(Math.min(agreedMs, context.clockMs)));
    }
    streams.expireAbsent();
    return group.deletableBeforeMs(context.horizonMs);
  }

  private void markGone(StreamId id, long last) {
    StreamIndex.KeptStream stream = streams.getOrAdd(id);
    streams.markGone(
        stream, Ranges.of(1, context.group == null ? last : Math.min(last, stream.stable)));
  }

  private void advanceClock() {
    if (!context.isFuture(context.horizonMs)) {
      plausibleMs = context.nowMs;
    }
    if (clock.advance() || context.nowMs - plausibleMs >= RETREAT_MS) {
      clock.step();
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
