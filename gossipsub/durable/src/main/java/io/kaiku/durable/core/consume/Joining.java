package io.kaiku.durable.core.consume;

import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import java.util.function.BooleanSupplier;

/**
 * Keeps a member silent until it has a turn in its peer's {@link JoinQueue}, if no majority of its
 * keepers responds to it.
 *
 * <p>A start, an outage, or an event on every topic can make thousands of members active at once.
 * They would delay each other's responses so much that none gets its leases, and so none would ever
 * become quiescent again. Here the overload itself silences them, and they return as fast as the
 * keepers can serve them.
 */
final class Joining {
  /** The longest turn, so that a fault of some topics does not hold up the others for good. */
  static final long MAX_TURN_MS = 15_000;

  /** A turn outlasts the first grant by this multiple of the time that it has spent in queues. */
  private static final int SETTLING_FACTOR = 4;

  /** What a response may take beyond its round trip without a sign of load, because of its sync. */
  private static final long SYNC_MS = 50;

  private final KeeperView view;
  private final KeeperVotes votes;
  private final JoinQueue.Place place;
  private State state = State.JOINED;
  private long firstRequest;
  private long endMs;

  private enum State {
    JOINED,
    WAITING,
    ASKING,
    SETTLING
  }

  Joining(KeeperView view, KeeperVotes votes, JoinQueue.Place place) {
    this.view = view;
    this.votes = votes;
    this.place = place;
  }

  boolean isWaiting() {
    return state == State.WAITING;
  }

  /** Explains a long wait. The member itself knows nothing recent about its keepers. */
  String explainWait() {
    return "it is queued behind other consumers of this peer, to which the keepers "
        + view.keepers()
        + " respond slowly or not at all";
  }

  /**
   * Enters or leaves the queue as necessary. A late grant does not end the wait, because all
   * members get theirs at about the same time.
   *
   * @param needsLeases whether events would be repeated if its leases lapsed
   */
  void update(BooleanSupplier needsLeases, long nextRequest, long nowMs) {
    if (state == State.JOINED && (votes.hasMajority(nowMs) || needsLeases.getAsBoolean())) {
      return;
    }
    if (state == State.ASKING && nowMs >= endMs) {
      place.adapt(false);
    }
    boolean isExempt = view.manifest() == null || isRefused(nowMs);
    if (isExempt || (state != State.WAITING && nowMs >= endMs)) {
      leave();
    }
    if (state == State.JOINED
        && !isExempt
        && !votes.hasMajority(nowMs)
        && !needsLeases.getAsBoolean()) {
      place.enter(view.keepers());
      state = State.WAITING;
    }
    if (state == State.WAITING && place.hasTurn()) {
      state = State.ASKING;
      firstRequest = nextRequest;
      endMs = nowMs + MAX_TURN_MS;
    }
  }

  /** Such a member would use each of its turns to the end, although the keepers respond. */
  private boolean isRefused(long nowMs) {
    return view.blocksMajority(
        view.keepers().stream().filter(keeper -> refuses(keeper, nowMs)).toList());
  }

  /** A keeper grants leases also without a leader, and with a full disk. */
  private boolean refuses(PeerId keeper, long nowMs) {
    Refusal refusal = view.refusalOf(keeper, nowMs);
    return view.config.trust().denialOf(keeper) != null
        || view.hasEarlierTopic(keeper)
        || (refusal != null
            && refusal.concernsAllClients()
            && refusal != Refusal.NO_LEADER
            && refusal != Refusal.DISK_FULL);
  }

  /** Handles a grant that the votes have recorded. */
  void onGrant(long sentMs, long nowMs) {
    if (state == State.ASKING && votes.answered() >= firstRequest) {
      state = State.SETTLING;
      long pathMs = view.keepers().stream().mapToLong(view::leastRoundTripMs).max().orElse(0);
      long queuedMs = nowMs - sentMs - place.leastRoundTripMs(pathMs) - SYNC_MS;
      place.adapt(queuedMs <= 0);
      endMs = Math.min(endMs, nowMs + SETTLING_FACTOR * queuedMs);
    }
  }

  void leave() {
    state = State.JOINED;
    place.leave();
  }
}
