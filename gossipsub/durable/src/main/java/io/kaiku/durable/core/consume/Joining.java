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
  private final LeaseHolder leases;
  private final JoinQueue.Place place;
  private State state = State.JOINED;

  /** The first heartbeat of the turn. The response to an earlier one does not end the turn. */
  private long firstRequest;

  /** When the turn ends. */
  private long endMs;

  private enum State {
    /** The member is not in the queue, and sends freely. */
    JOINED,
    /** It is silent until it has a turn. */
    WAITING,
    /** It has a turn, and waits for the grants of a majority. */
    ASKING,
    /** It has those grants, and keeps the turn for a while if they were slow. */
    SETTLING
  }

  Joining(KeeperView view, KeeperVotes votes, LeaseHolder leases, JoinQueue.Place place) {
    this.view = view;
    this.votes = votes;
    this.leases = leases;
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
   * @param isUncommitted whether it has events in hand, or progress to commit
   */
  void update(BooleanSupplier isUncommitted, long nextRequest, long nowMs) {
    if (state == State.JOINED && votes.hasMajority(nowMs)) {
      return;
    }
    if (state == State.ASKING && nowMs >= endMs) {
      place.adapt(false);
    }
    boolean isUrgent = isUncommitted.getAsBoolean();
    // If its leases lapsed, another member would repeat its events.
    boolean isExempt = (isUrgent && leases.owned() != 0) || hasOwnObstacle(nowMs);
    if (state == State.WAITING ? isExempt || !place.isFor(view.keepers()) : hasEnded(nowMs)) {
      leave();
    }
    if (state == State.JOINED && !isExempt && !votes.hasMajority(nowMs)) {
      place.enter(view.keepers());
      state = State.WAITING;
    }
    if (state == State.WAITING && place.hasTurn()) {
      state = State.ASKING;
      firstRequest = nextRequest;
      endMs = nowMs + MAX_TURN_MS;
    } else if (state == State.WAITING && isUrgent) {
      place.moveToFront();
    }
  }

  private boolean hasEnded(long nowMs) {
    return nowMs >= endMs || hasOwnObstacle(nowMs);
  }

  /**
   * Returns whether something other than the keepers' load holds it up. It would then use each of
   * its turns to the end, and delay the members of other topics.
   */
  private boolean hasOwnObstacle(long nowMs) {
    if (view.manifest() == null || view.rival(nowMs) != null) {
      return true;
    }
    return view.keepers().stream().anyMatch(keeper -> refusesTopic(keeper, nowMs))
        && view.blocksMajority(
            view.keepers().stream()
                .filter(keeper -> refusesTopic(keeper, nowMs) || !view.isInService(keeper, nowMs))
                .toList());
  }

  private boolean refusesTopic(PeerId keeper, long nowMs) {
    Refusal refusal = view.refusalOf(keeper, nowMs);
    return refusal == Refusal.NOT_KEPT
        || refusal == Refusal.KEEPER_DENIED
        || view.hasEarlierTopic(keeper)
        || view.config.trust().denialOf(keeper) != null;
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
