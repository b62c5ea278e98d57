package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the group decides for one topic. In an ordered topic, only the group's log makes events
 * stable and durable. The group's pulses report changes, so an idle topic polls no keeper.
 *
 * <p>A <em>sealed</em> topic is one that a release before 2.0 has stored in the order of its
 * publishers. Until it is converted, it serves readers and subscriptions, but takes no events and
 * deletes none. Each of its streams has one writer, so the keepers poll each other and merge what
 * they hold by union. An event is stable once it and all before it are synced and meet the
 * acknowledgement rule.
 */
final class TopicOrder {
  private final String topic;
  private final GroupView group;
  private State state;

  enum State {
    SEALED,
    /** It is sealed, but the catalogue has an entry for it, so that publishers need only wait. */
    CONVERTING,
    /**
     * The log orders it. No keeper enters this state later, because a conversion replaces the
     * keeper.
     */
    ORDERED
  }

  TopicOrder(String topic, GroupView group, State state) {
    this.topic = topic;
    this.group = group;
    this.state = state;
  }

  boolean isSealed() {
    return state != State.ORDERED;
  }

  /** Records that the catalogue has an entry for this sealed topic. */
  void onConverting() {
    state = State.CONVERTING;
  }

  /** Returns why the topic takes no batch at all, or null. */
  @Nullable Refusal refusal(Manifest manifest) {
    return switch (state) {
      case SEALED -> convertsAlone(manifest) ? null : Refusal.UNCONVERTED;
      case CONVERTING -> null;
      case ORDERED -> group.refusal();
    };
  }

  private boolean convertsAlone(Manifest manifest) {
    Leadership leader = group.leader();
    return leader != null && leader.term() == 0 && manifest.hasOneKeeper();
  }

  @Nullable Leadership leader() {
    return isSealed() ? null : group.leader();
  }

  /** Returns the latest time of day that a new event can get. */
  long clockMs(long ownClockMs) {
    return isSealed() ? ownClockMs : group.medianClockMs();
  }

  /** Returns the last offset that an event or a duplicate has taken up, or 0. */
  long endOffset() {
    TopicTables tables = isSealed() ? null : group.tablesOf(topic);
    return tables == null ? 0 : tables.lastOffset(0);
  }

  /** Returns the offset up to which the events are purged, or 0. */
  long purged() {
    return isSealed() ? 0 : group.optionsOf(topic).purged();
  }

  Trimming trimming() {
    return isSealed() ? Trimming.NONE : group.optionsOf(topic).trimming();
  }

  /**
   * Returns whether the topic's settings are known to be current, so that it may delete by them.
   */
  boolean knowsSettings() {
    return !isSealed() && group.agreedClockMs() > 0;
  }

  /** Returns the state of the other sites, if this keeper leads a replicated topic. */
  List<Wire.SiteReport> sites() {
    return isSealed() ? List.of() : group.sitesOf(topic);
  }

  /** Returns the usage of the limits that the topic shares with others. */
  List<Limit.Usage> usage() {
    return isSealed() ? List.of() : group.usageOf(topic);
  }

  /** Returns whether a peer is about to become a keeper of the topic. */
  boolean isPlanned(PeerId peer) {
    return !isSealed() && group.isPlanned(peer);
  }

  /** Returns false if another keeper is known to be absent. */
  boolean mayRespond(PeerId other) {
    return isSealed() || group.hears(other);
  }
}
