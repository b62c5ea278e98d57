package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Peerbook;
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
 * The actor that serializes access to the peerstore, and keeps it in step with the open
 * connections. The peerstore is created outside of the actor, so an update that throws restarts the
 * actor without losing any entry.
 */
public final class PeerstoreActor extends AbstractMatchingBehavior<Peerbook.Update> {

  private static final Duration EXPIRY_INTERVAL = Duration.ofMinutes(1);
  private static final Duration SAVE_INTERVAL = Duration.ofSeconds(10);

  private final Peerstore peerstore;
  private final PeerstorePersistence persistence;
  private final AnchoredClock clock;
  private final PeerFeed feed;

  /** Returns the behavior of the actor. */
  public static Behavior<Peerbook.Update> create(
      Peerstore peerstore,
      PeerstorePersistence persistence,
      AnchoredClock clock,
      ConnectionManager connections) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> {
                  timers.startTimerWithFixedDelay(Peerstore::expire, EXPIRY_INTERVAL);
                  timers.startTimerWithFixedDelay(persistence::write, SAVE_INTERVAL);
                  return new PeerstoreActor(actor, peerstore, persistence, clock, connections);
                }));
  }

  private PeerstoreActor(
      ActorContext<Peerbook.Update> actor,
      Peerstore peerstore,
      PeerstorePersistence persistence,
      AnchoredClock clock,
      ConnectionManager connections) {
    super(actor);
    this.peerstore = peerstore;
    this.persistence = persistence;
    this.clock = clock;
    var self = actor.getSelf();
    this.feed = connections.feed(() -> self.tell(this::peersChanged));
    markDisconnected(connections, clock.nowMs());
  }

  @Override
  public Behavior<Peerbook.Update> onMessage(Peerbook.Update update) {
    update.apply(peerstore, clock.nowMs());
    return this;
  }

  @Override
  public Behavior<Peerbook.Update> onSignal(Signal signal) {
    if (signal instanceof PreRestart || signal instanceof PostStop) {
      feed.close();
      persistence.write(peerstore, clock.nowMs());
    }
    return this;
  }

  /**
   * Records in the peerstore that peers are disconnected if their last connection closed while this
   * actor was restarting.
   */
  private void markDisconnected(ConnectionManager connections, long nowMs) {
    for (PeerInfo known : peerstore.snapshot(nowMs)) {
      if (known.presence().connected() && connections.peer(known.peer()).isEmpty()) {
        peerstore.disconnected(known.peer(), nowMs);
      }
    }
  }

  private void peersChanged(Peerstore peers, long nowMs) {
    feed.drain().forEach(state -> recordPresence(peers, state, nowMs));
  }

  /**
   * Records whether a peer is connected, and the addresses of successful dials, which are the most
   * reliable ones.
   */
  private static void recordPresence(Peerstore peers, PeerState state, long nowMs) {
    if (!state.connected()) {
      peers.disconnected(state.peer(), nowMs);
      return;
    }
    peers.connected(state.peer(), nowMs);
    for (var connection : state.connections()) {
      peers.key(state.peer(), connection.facts().remoteKey(), nowMs);
      // A site address is left to the peer's own record, which can withdraw it.
      if (connection.direction() == Direction.OUTBOUND
          && !connection.limited()
          && !SiteAddress.is(connection.remoteAddress())) {
        peers.add(state.peer(), List.of(connection.remoteAddress()), Provenance.CONNECTION, nowMs);
      }
    }
  }
}
