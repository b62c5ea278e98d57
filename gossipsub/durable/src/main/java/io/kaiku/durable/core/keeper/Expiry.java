package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/**
 * Moves the horizon, and deletes what lies before it. The horizon advances only as far as a
 * majority of the keepers proposes, so one wrong clock deletes nothing.
 */
final class Expiry {

  /**
   * How long a proposal counts. Otherwise clocks that were wrong at different times could form a
   * majority.
   */
  private static final long PROPOSAL_MS = 2_000;

  /** At its size limit, a topic that discards loses about one part in so many at a time. */
  private static final int DISCARD_UNITS = 8;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Map<PeerId, Proposal> proposals = new HashMap<>();

  private record Proposal(long horizonMs, long receivedMs) {}

  Expiry(KeeperContext context, StreamIndex streams) {
    this.context = context;
    this.streams = streams;
  }

  long proposalMs() {
    Manifest.Retention retention = context.manifest.retention();
    long byAge = Math.max(0, context.clockMs - retention.maxAgeMs());
    long excess = context.store.bytes() - retention.maxBytes();
    return retention.discardsOldest() && excess > 0
        ? Math.max(byAge, Math.min(context.store.horizonToFree(excess), context.clockMs))
        : byAge;
  }

  /** Records another keeper's proposal, and adopts its horizon, on which a majority has agreed. */
  void onReplica(PeerId keeper, long proposalMs, long horizonMs) {
    proposals.put(keeper, new Proposal(proposalMs, context.nowMs));
    context.horizonMs = Math.max(context.horizonMs, Math.min(horizonMs, context.clockMs));
  }

  void run() {
    Manifest.Retention retention = context.manifest.retention();
    context.store.limitDeletionUnit(
        retention.discardsOldest() ? retention.maxBytes() / DISCARD_UNITS : Long.MAX_VALUE);
    proposals.put(context.self, new Proposal(proposalMs(), context.nowMs));
    context.manifest.keepers().keySet().stream()
        .map(proposals::get)
        .filter(proposal -> proposal != null && context.nowMs - proposal.receivedMs <= PROPOSAL_MS)
        .map(Proposal::horizonMs)
        .sorted(Comparator.reverseOrder())
        .skip(context.manifest.majority() - 1L)
        .findFirst()
        .ifPresent(agreedMs -> context.horizonMs = Math.max(context.horizonMs, agreedMs));
    Map<StreamId, Long> expiring = context.store.expiring(context.horizonMs);
    if (!expiring.isEmpty()) {
      // The numbers must be durable before their batches are deleted, or readers could not count
      // what they have missed.
      expiring.forEach((id, last) -> streams.markGone(streams.getOrAdd(id), Ranges.of(1, last)));
      streams.save();
      SavedState.putHorizon(context.store, context.horizonMs);
      context.store.sync();
    }
    context.store.dropBefore(context.horizonMs);
    expiring.keySet().forEach(streams::onStoreChanged);
  }
}
