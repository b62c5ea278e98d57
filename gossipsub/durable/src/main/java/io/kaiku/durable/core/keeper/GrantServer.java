package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Responds to the heartbeat of a subscription's member: it commits the member's progress, and votes
 * on its claims.
 */
final class GrantServer {
  /**
   * The most bytes of offsets in a {@link Grant}, and the most of finished events beyond them.
   * Those that are left out cause repeats.
   */
  private static final int MAX_GRANT_BYTES = 2 << 20;

  private final KeeperContext context;
  private final SubscriptionTable subscriptions;
  private final long votesFromMs;

  GrantServer(KeeperContext context, SubscriptionTable subscriptions, long leaseDelayMs) {
    this.context = context;
    this.subscriptions = subscriptions;
    this.votesFromMs = context.nowMs + leaseDelayMs;
  }

  /** Returns the response to a heartbeat, to be sent after the sync, or null if it is ignored. */
  @Nullable DurableMessage onHeartbeat(PeerId from, Heartbeat heartbeat) {
    KeptSubscription entry = subscriptions.get(heartbeat.name());
    if (entry == null) {
      return grant(
          heartbeat,
          null,
          new Progress(heartbeat.name(), Generation.NONE, 0, Collections.emptyMap()),
          new Leases(0, 0, 0, List.of()),
          null,
          null);
    }
    if (!entry.leases.hasRoomFor(heartbeat, context.nowMs)) {
      return new Refused(heartbeat.client(), heartbeat.request(), Refusal.CONSUMER_LIMIT);
    }
    if (heartbeat.subjectsTag() == 0 && entry.definition.options().subjectsChangedMs() > 0) {
      // Such a member would go on skipping the events of an added subject.
      return new Refused(heartbeat.client(), heartbeat.request(), Refusal.SUBJECTS_CHANGED);
    }
    if (entry.leases.isObsolete(from, heartbeat)) {
      return null;
    }
    Generation generation = entry.definition.generation();
    boolean isCurrent = generation.equals(heartbeat.generation()) && !entry.definition.deleted();
    // In a postbox, every heartbeat counts as use, so a recipient resumes however long it was
    // offline.
    long usedMs = heartbeat.reading() || context.isPostbox ? subscriptions.nextUseMs(entry) : 0;
    Map<StreamId, BucketOffsets> offsets = new LinkedHashMap<>(heartbeat.offsets());
    offsets.keySet().removeIf(Predicate.not(subscriptions.mayHaveOffset(heartbeat.name())));
    Refusal commitRefusal =
        subscriptions.commit(
            new Progress(heartbeat.name(), heartbeat.generation(), usedMs, offsets));
    FailureState failures = heartbeat.failures();
    if (failures != null
        && isCurrent
        && (!failures.equals(FailureState.EMPTY) || entry.failures.retries.hasPending())) {
      // Only managers add skips and retries.
      subscriptions.mergeFailures(
          entry,
          new FailureState(
              failures.buckets(),
              List.of(),
              List.of(),
              context.isPostbox ? List.of() : failures.resolved()));
      for (Bytes batch : entry.failures.retries.batchesOf(failures.retries())) {
        context.out.send(
            from, new PagePart(heartbeat.client(), PagePart.FOR_RETRIES, List.of(batch)));
      }
    }
    boolean isAlone = context.manifest.keepers().size() == 1;
    // With several keepers, a store that was wiped or restored must grant no new lease before
    // those that it has forgotten have ended.
    boolean mayVote = isAlone || context.nowMs >= votesFromMs;
    LeaseTable.Standing before = entry.leases.standingOf(heartbeat.client());
    Leases leases =
        save(
            entry.leases,
            heartbeat,
            entry.leases.vote(
                from, heartbeat, mayVote, isAlone, isCurrent, context.nowMs, context.clockMs));
    if (OwnedName.siteOf(context.topic) != null) {
      entry.leases.nudgeIfChanged(heartbeat.client(), before, context.out::send);
    }
    long acquired = leases.granted() & claimedBy(heartbeat, false);
    Progress progress =
        entry.progressWith(
            acquired == 0 ? Collections.emptyMap() : offsetsForGrant(entry, acquired),
            entry.failures.forGrant(leases.granted(), acquired));
    boolean hasOtherSubjects =
        isCurrent
            && heartbeat.subjectsTag() != 0
            && heartbeat.subjectsTag() != entry.definition.subjectsTag();
    return grant(
        heartbeat,
        generation.replaces(heartbeat.generation()) || hasOtherSubjects ? entry.definition : null,
        failures == null ? progress.onlyOffsets() : progress,
        leases,
        commitRefusal,
        entry.leases.otherRoleThan(heartbeat.role(), context.nowMs));
  }

  /**
   * Stores a vote, and returns the part that may be sent. Without space, that is the renewals,
   * whose leases a majority has already stored.
   */
  private Leases save(LeaseTable table, Heartbeat heartbeat, Leases vote) {
    try {
      table.save(state -> SavedState.putLeases(context.store, heartbeat.name(), state));
      return vote;
    } catch (StoreException.Full e) {
      context.out.emitFull(e);
      long renewed = claimedBy(heartbeat, true);
      // The other members are omitted, because they could not take over the buckets of this one.
      return new Leases(vote.granted() & renewed, vote.outbid(), vote.highestToken(), List.of());
    }
  }

  private Grant grant(
      Heartbeat heartbeat,
      @Nullable Definition definition,
      Progress progress,
      Leases leases,
      @Nullable Refusal commitRefusal,
      @Nullable String otherRole) {
    return new Grant(
        heartbeat.client(),
        heartbeat.request(),
        context.manifest.version(),
        context.horizonMs,
        definition,
        progress,
        leases,
        commitRefusal,
        otherRole);
  }

  private static Map<StreamId, BucketOffsets> offsetsForGrant(
      KeptSubscription entry, long acquired) {
    Map<StreamId, BucketOffsets> offsets = new LinkedHashMap<>();
    long bytes = 0;
    long aheadBytes = 0;
    for (var known : entry.offsets.entrySet()) {
      BucketOffsets plain = known.getValue().onlyOffsets();
      BucketOffsets full = known.getValue().withAheadOf(acquired);
      bytes += plain.maxEncodedSize();
      aheadBytes += full.maxEncodedSize() - plain.maxEncodedSize();
      BucketOffsets exact = aheadBytes <= MAX_GRANT_BYTES ? full : plain;
      offsets.put(
          known.getKey(),
          bytes <= MAX_GRANT_BYTES ? exact : BucketOffsets.of(known.getValue().lowest(-1)));
    }
    return offsets;
  }

  /** Returns the buckets whose leases a member renews, or those that it claims anew. */
  private static long claimedBy(Heartbeat heartbeat, boolean asRenewal) {
    return heartbeat.claims().stream()
        .filter(claim -> claim.renewal() == asRenewal)
        .mapToLong(Claim::buckets)
        .reduce(0, (some, more) -> some | more);
  }
}
