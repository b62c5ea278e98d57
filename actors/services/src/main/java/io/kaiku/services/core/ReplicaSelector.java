package io.kaiku.services.core;

import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the replica for a call: in the caller's data centre if possible, otherwise in the one
 * with the shortest round trip, and there the replica with the fewest open calls. A suspect replica
 * is chosen only if no other can be reached soon.
 */
public final class ReplicaSelector {
  /** The most replicas of one service that a caller connects to. */
  static final int MAX_CONNECTED = 32;

  private static final Comparator<Candidate> BY_LOAD =
      Comparator.comparingInt(Candidate::openCalls);

  /** The state of the connection to a replica. */
  public enum Link {
    CONNECTED,
    /** Not connected, and may be dialed. */
    IDLE,
    /** Being dialed, and worth a short wait. */
    DIALING,
    /** Being dialed for so long, or after a failure, that a more distant replica is preferred. */
    OVERDUE,
    /** A dial has failed, and the next is due. */
    RETRY,
    /** A dial has failed recently. */
    DOWN
  }

  /**
   * A replica that may take the call.
   *
   * @param roundTripNanos {@link Long#MAX_VALUE} if it is not known
   * @param suspect whether a recent call to it got no response
   */
  public record Candidate(
      PeerId peer,
      String dataCentre,
      Link link,
      long roundTripNanos,
      int openCalls,
      boolean suspect) {}

  /**
   * What to do next.
   *
   * @param chosen the replica to call, or null
   * @param dial the replicas to dial
   * @param pending whether a dial may still yield a replica, if none is chosen
   */
  public record Choice(@Nullable PeerId chosen, List<PeerId> dial, boolean pending) {}

  private ReplicaSelector() {}

  /**
   * Chooses among some replicas.
   *
   * @param turn a counter that rotates the choice among equally loaded replicas
   */
  public static Choice choose(List<Candidate> candidates, String dataCentre, int turn) {
    List<Candidate> healthy = filter(candidates, each -> !each.suspect);
    Choice preferred = chooseAmong(healthy, dataCentre, turn);
    if (healthy.size() == candidates.size()
        || preferred.chosen != null
        || isWorthWaiting(healthy)) {
      return preferred;
    }
    Choice fallback = chooseAmong(candidates, dataCentre, turn);
    return new Choice(
        fallback.chosen,
        Stream.concat(preferred.dial.stream(), fallback.dial.stream()).distinct().toList(),
        fallback.pending);
  }

  /** Returns whether the first dial to one of some replicas is recent, or is about to start. */
  private static boolean isWorthWaiting(List<Candidate> candidates) {
    return candidates.stream().anyMatch(each -> each.link == Link.DIALING)
        || (candidates.stream().anyMatch(each -> each.link == Link.IDLE)
            && !toDial(candidates).isEmpty());
  }

  private static Choice chooseAmong(List<Candidate> candidates, String dataCentre, int turn) {
    List<Candidate> near = filter(candidates, each -> each.dataCentre.equals(dataCentre));
    List<Candidate> connected = filter(near, each -> each.link == Link.CONNECTED);
    if (!connected.isEmpty()) {
      return new Choice(leastLoaded(connected, turn), toDial(near), false);
    }
    if (isWorthWaiting(near)) {
      return new Choice(null, toDial(near), true);
    }
    List<Candidate> far = filter(candidates, each -> each.link == Link.CONNECTED);
    List<PeerId> dial =
        Stream.concat(toDial(near).stream(), toDial(candidates).stream()).distinct().toList();
    if (far.isEmpty()) {
      return new Choice(null, dial, candidates.stream().anyMatch(each -> each.link != Link.DOWN));
    }
    String nearest =
        Collections.min(far, Comparator.comparingLong(Candidate::roundTripNanos)).dataCentre;
    return new Choice(
        leastLoaded(filter(far, each -> each.dataCentre.equals(nearest)), turn), dial, false);
  }

  private static PeerId leastLoaded(List<Candidate> connected, int turn) {
    Candidate best = Collections.min(connected, BY_LOAD);
    List<Candidate> equal = filter(connected, each -> BY_LOAD.compare(each, best) == 0);
    return equal.get(Math.floorMod(turn, equal.size())).peer;
  }

  private static List<PeerId> toDial(List<Candidate> candidates) {
    List<Candidate> idle =
        filter(candidates, each -> each.link == Link.IDLE || each.link == Link.RETRY);
    if (idle.isEmpty()) {
      return List.of();
    }
    int busy =
        filter(
                candidates,
                each ->
                    each.link == Link.CONNECTED
                        || each.link == Link.DIALING
                        || each.link == Link.OVERDUE)
            .size();
    return idle.stream().limit(Math.max(0, MAX_CONNECTED - busy)).map(Candidate::peer).toList();
  }

  private static List<Candidate> filter(List<Candidate> candidates, Predicate<Candidate> keep) {
    List<Candidate> kept = new ArrayList<>(candidates.size());
    for (Candidate candidate : candidates) {
      if (keep.test(candidate)) {
        kept.add(candidate);
      }
    }
    return kept;
  }
}
