package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A topic that a release before 2.0 has stored in the order of its publishers, until it is
 * converted. It serves readers and subscriptions, but takes no events and deletes none.
 *
 * <p>Each stream has one writer, so the keepers merge what they hold by union. An event is stable
 * once it and all before it meet the acknowledgement rule.
 */
final class SealedOrder implements Order {
  final Keeper keeper;
  private final KeeperContext context;
  private final StreamIndex streams;
  private final GroupView group;

  /** Whether the catalogue has an entry for it, so that publishers need only wait. */
  boolean isConverting;

  SealedOrder(Keeper.Config config, KeeperHost host, GroupView group) {
    this.group = group;
    context = new KeeperContext(config, host, this);
    streams = new StreamIndex(context);
    keeper = new Keeper(config, context, context.load(), streams, host);
  }

  @Override
  public @Nullable Refusal refusalOf(PeerId from, DurableMessage request) {
    if (request instanceof Locate locate && locate.start().offset() > 0) {
      return Refusal.NO_OFFSETS;
    }
    // During a conversion, the publisher sends its batches again when the topic is ordered.
    return request instanceof Append ? refusal() : null;
  }

  @Override
  public @Nullable Refusal refusal() {
    Leadership leader = group.leader();
    boolean convertsAlone = leader != null && leader.term() == 0 && context.manifest.hasOneKeeper();
    return isConverting || convertsAlone ? null : Refusal.UNCONVERTED;
  }

  @Override
  public boolean syncsBatches() {
    return true;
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
  public long agreeOnHorizon(Expiry expiry) {
    return context.horizonMs;
  }

  @Override
  public long clockMs() {
    return context.clockMs;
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
