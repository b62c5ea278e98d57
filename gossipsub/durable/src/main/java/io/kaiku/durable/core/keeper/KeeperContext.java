package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** What the parts of a {@link Keeper} share. */
final class KeeperContext {
  final String topic;
  final PeerId self;
  final boolean isPostbox;
  final Bytes storeId;
  final TopicStore store;
  final Predicate<GossipMessage> isSigned;

  /** The changes for other keepers. Only what is synced is recorded. */
  final ChangeLog<Change> changes = new ChangeLog<>();

  final GroupView group;
  final TopicOrder order;
  final TopicOutbox out;

  Manifest manifest;

  /** The lists to enforce, which {@link KeeperAccess} maintains. */
  Manifest.Access access;

  /** The decisions of these lists and of the policy. */
  final KeeperRights rights;

  /** The time before which events have expired. It falls only if it lies in the future. */
  long horizonMs;

  /**
   * The time before which the stored {@link RetentionClock} would expire new events, if the system
   * clock was behind that time at the start. It deletes nothing.
   */
  long expiredByClockMs;

  // Valid during a step.
  long nowMs;
  long clockMs;

  /** Something that other keepers replicate. */
  sealed interface Change {}

  record StreamChange(StreamId stream) implements Change {}

  /** A change to a part of the {@link RemovedEvents} of a stream. */
  record RemovalChange(StreamId stream, long part) implements Change {}

  record DefinitionChange(String name) implements Change {}

  /** A change to the offsets of a stream, or without one, to the time of use. */
  record ProgressChange(String name, @Nullable StreamId stream) implements Change {}

  /** A change to a part of a {@link FailureTable}. */
  record FailureChange(String name, int part) implements Change {}

  KeeperContext(
      KeeperConfig config,
      GroupView group,
      TopicOrder.State state,
      TopicStore store,
      Bytes storeId,
      TopicOutbox out,
      long nowMs) {
    this.topic = config.topic();
    this.out = out;
    this.group = group;
    this.order = new TopicOrder(topic, group, state);
    this.self = config.self();
    this.isPostbox = Mailbox.isPostbox(topic);
    this.manifest = config.manifest();
    this.access = manifest.access();
    this.rights = new KeeperRights(topic);
    this.storeId = storeId;
    this.store = store;
    this.isSigned = config.isSigned();
    this.nowMs = nowMs;
    this.clockMs = config.clock().applyAsLong(nowMs);
  }

  SavedState load() {
    store.sync(); // A keeper that has crashed in this process may have left writes.
    var saved = new SavedState(topic, store);
    horizonMs = saved.horizonMs;
    return saved;
  }

  /** Returns a test for the streams that a peer may read. */
  Predicate<StreamId> visibleTo(PeerId reader) {
    return isPostbox ? Mailbox.of(reader)::contains : stream -> true;
  }

  /** Returns a test for the streams that a subscription reads. */
  Predicate<StreamId> readBy(String subscription) {
    return isPostbox ? Mailbox.named(subscription)::contains : stream -> true;
  }

  /** Returns whether a peer may use a subscription, if the access lists allow that. */
  boolean isOwner(PeerId peer, String subscription) {
    return !isPostbox || subscription.equals(peer.toString());
  }

  /** Returns whether a peer is to hold all events, even if it is not yet in the manifest. */
  boolean copiesTopic(PeerId peer) {
    return manifest.isKeeper(peer) || order.isPlanned(peer);
  }

  /** Returns whether a peer may see events. It reports no denial. */
  boolean mayRead(PeerId peer) {
    return rights.authorizer.allows(peer, rights.read);
  }

  /** Returns whether a time is further ahead than the clocks of peers may differ. */
  boolean isFuture(long timeMs) {
    return timeMs > clockMs + DurableMessage.MAX_CLOCK_LEAD_MS;
  }

  /** Returns whether new events would get a time that has already expired. */
  boolean isClockBehind() {
    return isFuture(earliestMs())
        && earliestMs() > order.clockMs(clockMs) + DurableMessage.MAX_CLOCK_LEAD_MS;
  }

  /** Returns the earliest time that a new event may have. */
  long earliestMs() {
    return Math.max(horizonMs, expiredByClockMs);
  }

  long forgetBeforeMs() {
    return manifest.forgetBeforeMs(horizonMs);
  }

  /**
   * Returns the manifest for a peer that has a version, or null if that is later and the topic is
   * not ordered.
   */
  @Nullable Manifest manifestFor(long version) {
    return version <= manifest.version() || manifest.isOrdered() ? manifest : null;
  }
}
