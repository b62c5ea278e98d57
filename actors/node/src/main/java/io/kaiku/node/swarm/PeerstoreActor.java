package io.kaiku.node.swarm;

import io.kaiku.kernel.machine.Direction;
import io.kaiku.node.AnchoredClock;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Peerstore;
import io.kaiku.swarm.peers.Provenance;
import java.time.Duration;
import java.util.List;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.PreRestart;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Works on the peerstore, one piece of work at a time. The peerstore itself is older than the actor
 * and survives it: what is known of peers is no less true because one piece of work failed.
 */
public final class PeerstoreActor extends AbstractMatchingBehavior<Peerbook.Update> {

  private static final Duration EXPIRY_INTERVAL = Duration.ofMinutes(1);
  private static final Duration NOTE_INTERVAL = Duration.ofSeconds(10);

  private final Peerstore peerstore;
  private final PeerstorePersistence notes;
  private final AnchoredClock clock;
  private final PeerFeed feed;

  /**
   * The behavior of one incarnation.
   *
   * @param notes of the peerstore for the next life of the peer
   * @param table tells who is connected
   */
  public static Behavior<Peerbook.Update> create(
      Peerstore peerstore,
      PeerstorePersistence notes,
      AnchoredClock clock,
      ConnectionManager table) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> {
                  timers.startTimerWithFixedDelay(Peerstore::expire, EXPIRY_INTERVAL);
                  timers.startTimerWithFixedDelay(notes::write, NOTE_INTERVAL);
                  return new PeerstoreActor(actor, peerstore, notes, clock, table);
                }));
  }

  private PeerstoreActor(
      ActorContext<Peerbook.Update> actor,
      Peerstore peerstore,
      PeerstorePersistence notes,
      AnchoredClock clock,
      ConnectionManager table) {
    super(actor);
    this.peerstore = peerstore;
    this.notes = notes;
    this.clock = clock;
    var self = actor.getSelf();
    this.feed = table.feed(() -> self.tell(this::peersChanged));
    forgetDeparted(table, clock.nowMs());
  }

  @Override
  public Behavior<Peerbook.Update> onMessage(Peerbook.Update work) {
    work.apply(peerstore, clock.nowMs());
    return this;
  }

  @Override
  public Behavior<Peerbook.Update> onSignal(Signal signal) {
    if (signal instanceof PreRestart || signal instanceof PostStop) {
      feed.close();
      notes.write(peerstore, clock.nowMs());
    }
    return this;
  }

  /** Peers that left while nobody was here to note it. */
  private void forgetDeparted(ConnectionManager table, long nowMs) {
    for (PeerInfo known : peerstore.snapshot(nowMs)) {
      if (known.presence().connected() && table.peer(known.peer()).isEmpty()) {
        peerstore.disconnected(known.peer(), nowMs);
      }
    }
  }

  private void peersChanged(Peerstore peers, long nowMs) {
    feed.drain().forEach(state -> presence(peers, state, nowMs));
  }

  /** Where we have dialed a peer and it answered is the best address there is. */
  private static void presence(Peerstore peers, PeerState state, long nowMs) {
    if (!state.connected()) {
      peers.disconnected(state.peer(), nowMs);
      return;
    }
    peers.connected(state.peer(), nowMs);
    for (var connection : state.connections()) {
      peers.key(state.peer(), connection.facts().remoteKey(), nowMs);
      if (connection.direction() == Direction.OUTBOUND && !connection.limited()) {
        peers.add(state.peer(), List.of(connection.remoteAddress()), Provenance.CONNECTION, nowMs);
      }
    }
  }
}
