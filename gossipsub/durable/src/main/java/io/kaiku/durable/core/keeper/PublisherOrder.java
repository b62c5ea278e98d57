package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.ReplicaChanges;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The order without a leader. Each stream has one writer, so keepers cannot disagree on it, and
 * merge by union.
 *
 * <p>A keeper takes batches in any order, and acknowledges them after its sync. One that is
 * catching up can therefore count as a copy of new events at once. An event is stable once it and
 * all before it have met the acknowledgement rule. The publisher reports that. If it cannot, the
 * keepers conclude it from what they hold.
 */
final class PublisherOrder implements Order {
  /** The most gaps that a publisher can leave in its stream. */
  private static final int MAX_INTERVALS = 1_024;

  private static final int MAX_STREAMS_PER_AUTHOR = StreamIndex.MAX_STREAMS / 2;

  /**
   * How long a proposal counts. Otherwise clocks that were wrong at different times could form a
   * majority.
   */
  private static final long PROPOSAL_MS = 2_000;

  final Keeper keeper;
  private final KeeperContext context;
  private final StreamIndex streams;
  private final Appender appender;
  private final ManifestGuard manifests;
  private final Map<StreamId, Ranges> unacknowledged = new LinkedHashMap<>();

  /** Whether the topic is being converted, and so takes no batches from publishers. */
  private boolean isSealed;

  private final Map<PeerId, Proposal> proposals = new HashMap<>();

  private record Proposal(long horizonMs, long receivedMs) {}

  PublisherOrder(Keeper.Config config, KeeperHost host) {
    context = new KeeperContext(config, host, this);
    SavedState saved = context.load();
    isSealed = saved.entry != null;
    manifests = new ManifestGuard(context, saved, config.succession());
    streams = new StreamIndex(context);
    keeper = new Keeper(config, context, saved, streams, host);
    appender = keeper.appender;
  }

  @Override
  public @Nullable Refusal refusalOf(PeerId from, DurableMessage request) {
    return request instanceof Locate locate && locate.start().offset() > 0
        ? Refusal.NO_OFFSETS
        : null;
  }

  @Override
  public void onMessage(PeerId from, DurableMessage message) {
    switch (message) {
      case Append request -> onAppend(from, request);
      // The other keeper may no longer list this one, because it has converted the topic.
      case Refused response
          when response.refusal() == Refusal.DENIED && context.manifest.isKeeper(from) ->
          context.out.send(from, new Describe(0, context.nowMs, context.manifest.version()));
      case Description response -> onOtherTopic(from, response.manifest());
      default -> {}
    }
  }

  private void onAppend(PeerId from, Append request) {
    var id = new StreamId(context.topic, from, request.epoch());
    Refusal denial = appender.denialOf(id);
    if (denial != null) {
      appender.refuse(id, Ranges.EMPTY, denial);
      return;
    }
    if (isSealed) {
      return; // The publisher sends its batches again when the topic is ordered.
    }
    StreamIndex.KeptStream known = streams.get(id);
    if (known != null) {
      onStable(known, request.stable());
    }
    if (request.batches().isEmpty()) {
      return;
    }
    Refusal refusal = appender.refusalFor(from);
    if (refusal == Refusal.RETIRED) {
      appender.refuse(id, Ranges.EMPTY, refusal);
      return;
    }
    List<Batch> batches = appender.verify(id, request, false);
    if (batches == null) {
      appender.refuse(id, Ranges.of(1, Batch.MAX_NUMBER), Refusal.INVALID);
      return;
    }
    for (Batch batch : batches) {
      Ranges events = Ranges.of(batch.first(), batch.last());
      refusal = accept(batch, events);
      if (refusal == null) {
        unacknowledged.merge(id, events, Ranges::union);
      } else {
        appender.refuse(id, events, refusal);
      }
    }
    StreamIndex.KeptStream created = known == null ? streams.get(id) : null;
    if (created != null) {

      onStable(created, request.stable());
    }
  }

  /**
   * A lone keeper lacks what it has acknowledged only if its store was replaced. Nobody else has
   * those events, so its readers need not wait for them.
   */
  private void onStable(StreamIndex.KeptStream stream, long stable) {
    if (stable > stream.stable
        && context.manifest.keepers().size() == 1
        && context.manifest.retired().isEmpty()) {
      streams.markGone(
          stream, Ranges.of(stream.stable + 1, stable).minus(context.store.held(stream.id)));
    }
    streams.markStable(stream, stable);
  }

  private @Nullable Refusal accept(Batch batch, Ranges events) {
    StreamId id = batch.stream();
    // Reading verifies the stored copy, so a damaged one is never acknowledged.
    StoredBatch stored = context.store.read(id, batch.first());
    if (stored != null) {
      return stored.body().equals(batch.message().encoded()) ? null : Refusal.FORK;
    }
    Ranges held = context.store.held(id);
    StreamIndex.KeptStream known = streams.get(id);
    if (!held.intersect(events).isEmpty()) {
      return Refusal.FORK;
    }
    if (batch.header().timeMs() < context.horizonMs
        || (known != null && known.gone.contains(batch.first()))) {
      return Refusal.EXPIRED;
    }
    // Such a batch would delay the deletion of its whole segment.
    if (context.isFuture(batch.header().timeMs())) {
      return Refusal.FUTURE;
    }
    Refusal noRoom = known == null ? refusalOfNewStream(id.author()) : null;
    if (noRoom != null) {
      return noRoom;
    }
    if (held.union(events).size() > Math.max(held.size(), MAX_INTERVALS)) {
      return Refusal.TOO_MANY;
    }
    if (appender.isOverSizeLimit()) {
      return Refusal.SIZE_LIMIT;
    }
    if (appender.isOverQuota(id.author(), 0)) {
      return appender.quotaLimit.refusal();
    }
    return appender.write(KeptBatch.of(batch)) ? null : Refusal.DISK_FULL;
  }

  @Override
  public boolean syncsBatches() {
    return true;
  }

  @Override
  public void onSynced() {
    unacknowledged.forEach(
        (id, events) -> {
          // A read since the append may have found damage.
          Ranges synced = events.intersect(context.store.held(id)).limit(StreamState.MAX_INTERVALS);
          context.out.send(
              id.author(),
              new Ack(id.epoch(), context.manifest.version(), context.storeId, synced, null));
        });
    unacknowledged.clear();
  }

  @Override
  public @Nullable Refusal refusal() {
    return null;
  }

  @Override
  public @Nullable Refusal refusalOfNewStream(PeerId author) {
    if (streams.all().size() >= StreamIndex.MAX_STREAMS) {
      return Refusal.STREAM_LIMIT;
    }
    return streams.streamsOf(author).size() >= MAX_STREAMS_PER_AUTHOR
        ? Refusal.PUBLISHER_STREAM_LIMIT
        : null;
  }

  @Override
  public @Nullable Leadership leader() {
    return null;
  }

  @Override
  public long clockMs() {
    return context.clockMs;
  }

  @Override
  public long lastOffset() {
    return 0;
  }

  @Override
  public Set<PeerId> authors() {
    return streams.authors();
  }

  @Override
  public long eventsOf(PeerId author) {
    return streams.eventsOf(author);
  }

  @Override
  public boolean mayHoldEventsOf(PeerId author) {
    return streams.authors().contains(author);
  }

  @Override
  public List<Limit.Usage> usage() {
    return List.of(
        new Limit.Usage(Limit.STREAMS, streams.all().size(), StreamIndex.MAX_STREAMS),
        streams.highestUsage(
            Limit.PUBLISHER_STREAMS,
            author -> streams.streamsOf(author).size(),
            MAX_STREAMS_PER_AUTHOR));
  }

  @Override
  public long ignoredVersion() {
    return manifests.ignoredVersion;
  }

  @Override
  public long limitOf(StreamIndex.KeptStream stream) {
    return Long.MAX_VALUE;
  }

  @Override
  public long stableOf(StreamIndex.KeptStream stream, long reported) {
    long stable = Math.max(stream.stable, reported);
    for (long end = streams.replicatedUpTo(stream, stable + 1);
        end > stable;
        end = streams.replicatedUpTo(stream, stable + 1)) {
      stable = end;
    }
    return stable;
  }

  @Override
  public boolean needsPoll(PeerId other, BooleanSupplier hasNews) {
    return true;
  }

  @Override
  public boolean copiesTopic(PeerId peer) {
    return context.manifest.isKeeper(peer);
  }

  @Override
  public boolean mayRespond(PeerId other) {
    return true;
  }

  @Override
  public long validSinceMs() {
    return context.nowMs - Replicator.TIMEOUT_MS;
  }

  @Override
  public @Nullable Manifest manifestForKeeper(long version) {
    return context.manifestFor(version);
  }

  @Override
  public void onReplica(PeerId other, ReplicaChanges changes) {
    manifests.onManifest(other, changes.manifest());
    proposals.put(other, new Proposal(changes.proposalMs(), context.nowMs));
  }

  @Override
  public boolean restore(KeptBatch record) {
    return false;
  }

  @Override
  public boolean writeWaiting() {
    return true;
  }

  @Override
  public long agreeOnHorizon(Expiry expiry) {
    proposals.put(context.self, new Proposal(expiry.proposalMs(), context.nowMs));
    context.manifest.keepers().keySet().stream()
        .map(proposals::get)
        .filter(proposal -> proposal != null && context.nowMs - proposal.receivedMs <= PROPOSAL_MS)
        .map(Proposal::horizonMs)
        .sorted(Comparator.reverseOrder())
        .skip(context.manifest.majority() - 1L)
        .findFirst()
        .ifPresent(expiry::moveHorizon);
    return context.horizonMs;
  }

  /**
   * Keepers that have lost their stores after a conversion must not acknowledge beside the ordered
   * topic.
   */
  @Override
  public void onOtherTopic(PeerId other, @Nullable Manifest manifest) {
    if (!isSealed && manifest != null && manifest.isOrdered() && context.manifest.isKeeper(other)) {
      isSealed = true;
      context.out.emit(
          new KeeperEvent.Warning(
              "it takes no events until it is in a group with the keeper "
                  + other
                  + ", which has the topic as an ordered one"));
    }
  }

  /** Stops taking batches, because the topic is being converted. */
  void seal() {
    isSealed = true;
    // Batches that wait for their sync are still acknowledged, so the ends must include them.
    context.store.sync();
    streams.onSynced();
    streams.save();
  }

  /**
   * Returns where each stream ends without a gap, or null until all of some keepers hold all those
   * events.
   */
  @Nullable List<StreamEnd> commonEnds(Collection<PeerId> keepers) {
    List<StreamEnd> ends = new ArrayList<>();
    for (StreamIndex.KeptStream stream : streams.all()) {
      List<Ranges> copies =
          keepers.stream()
              .map(
                  member ->
                      member.equals(context.self)
                          ? stream.synced
                          : stream.copies.getOrDefault(member, Ranges.EMPTY))
              .toList();
      Ranges known = copies.stream().reduce(stream.gone, Ranges::union);
      long last = known.runEnd(stream.stable + 1);
      Ranges needed = known.intersect(Ranges.of(1, last)).minus(stream.gone);
      if (!copies.stream().allMatch(held -> needed.minus(held).isEmpty())) {
        return null;
      }
      ends.add(new StreamEnd(stream.id, last, stream.lastMs, 0, Bytes.EMPTY));
    }
    return ends;
  }
}
