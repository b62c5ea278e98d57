package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.access.OwnedName;
import io.kaiku.streams.Peer;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.internal.peer.DurableRuntime;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** What the test kit and the Spring starter do to owners, beyond the API. */
public final class OwnerControl {
  private OwnerControl() {}

  /** Ends an owner without a hand-over. */
  public static void abort(Owner owner) {
    ((DurableRuntime.Candidate) owner).abort();
  }

  /** Ends all owners of a peer without a hand-over. */
  public static void abortAll(Peer peer) {
    peer.runtime().durable().candidates().forEach(DurableRuntime.Candidate::abort);
  }

  /** Sets what is added to the keepers' time for the timers of a bus. */
  public static void advanceTimers(Peer peer, Duration total) {
    peer.runtime().durable().setTimerAdvanceMs(total.toMillis());
  }

  /** Makes a peer's candidates for a name stand by, or reverts that. Returns whether it has any. */
  public static boolean pause(Peer peer, String name, boolean pauses) {
    List<DurableRuntime.Candidate> candidates = candidatesFor(peer, name);
    candidates.forEach(candidate -> candidate.pause(pauses));
    return !candidates.isEmpty();
  }

  /** Returns whether a peer leads a name, or owns all its keys. */
  public static boolean ownsAll(Peer peer, String name) {
    Map<OwnedName, Long> buckets = new HashMap<>();
    candidatesFor(peer, name)
        .forEach(
            candidate ->
                buckets.merge(candidate.name(), candidate.buckets(), (some, more) -> some | more));
    return buckets.entrySet().stream()
        .allMatch(
            owned -> owned.getValue() == (owned.getKey().kind() == OwnedName.Kind.LEADER ? 1 : -1));
  }

  private static List<DurableRuntime.Candidate> candidatesFor(Peer peer, String name) {
    return peer.runtime().durable().candidates().stream()
        .filter(
            candidate ->
                candidate.name().name().equals(name)
                    || (candidate.name().kind() == OwnedName.Kind.ENTITIES
                        && candidate.name().name().startsWith(name + "/")))
        .toList();
  }
}
