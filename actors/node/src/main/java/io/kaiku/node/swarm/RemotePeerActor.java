package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolModule;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * The actor of one connected peer, from shortly after its first connection to its last. It owns no
 * connection, so stopping it closes none. It has two tasks:
 *
 * <ul>
 *   <li>If the peer does not complete identify in time, it probes which protocols the peer
 *       supports, by negotiating a substream for each module in turn.
 *   <li>If a peer on another host opens an additional connection, its older ones may have died
 *       silently. It pings them, and closes those that stay silent while the new one responds.
 * </ul>
 */
final class RemotePeerActor extends AbstractMatchingBehavior<RemotePeerActor.Command> {

  /** A message to the actor. */
  sealed interface Command {}

  /** The connections or protocols of the peer have changed. */
  record Changed(PeerState state) implements Command {}

  private record IdentifyTimeout(long epoch) implements Command {}

  private record ProbeCompleted(boolean abort) implements Command {}

  /**
   * The timeout of the ping on an older connection. {@code bytesIn} is the number of bytes that the
   * connection had received when the ping was sent.
   */
  private record PingTimeout(
      Connection older, long bytesIn, CompletableFuture<?> pong, Connection newer)
      implements Command {}

  /** How much longer than the new connection an older one may take to respond to a ping. */
  private static final long PING_GRACE_MS = 1_500;

  private final SwarmState swarm;
  private final TimerScheduler<Command> timers;

  /** The protocol ids of each module that remain to be probed. */
  private final Deque<List<String>> probes = new ArrayDeque<>();

  private PeerState state;

  /** Returns the behavior of an actor that treats connections since {@code earlier} as new. */
  static Behavior<Command> create(SwarmState swarm, PeerState earlier) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> {
                  Optional<PeerState> state = swarm.connections().peer(earlier.peer());
                  return state.isPresent()
                      ? new RemotePeerActor(actor, timers, swarm, earlier)
                          .onMessage(new Changed(state.get()))
                      : Behaviors.stopped();
                }));
  }

  private RemotePeerActor(
      ActorContext<Command> actor,
      TimerScheduler<Command> timers,
      SwarmState swarm,
      PeerState state) {
    super(actor);
    this.swarm = swarm;
    this.timers = timers;
    this.state = state;
    awaitIdentify();
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    switch (command) {
      case Changed(PeerState latest) -> {
        if (!latest.connected()) {
          return Behaviors.stopped();
        }
        onChanged(latest);
      }
      case IdentifyTimeout(long epoch) -> onIdentifyTimeout(epoch);
      case PingTimeout timeout -> closeIfDead(timeout);
      case ProbeCompleted(boolean abort) -> {
        if (abort) {
          probes.clear();
        }
        probeNext();
      }
    }
    return this;
  }

  private void onChanged(PeerState latest) {
    boolean reconnected = latest.epoch() != state.epoch();
    latest.connections().stream()
        .filter(
            connection ->
                connection.direction() == Direction.INBOUND
                    && crossesNetwork(connection)
                    && !state.connections().contains(connection))
        .findFirst()
        .ifPresent(
            newer ->
                state.connections().stream()
                    .filter(RemotePeerActor::crossesNetwork)
                    .forEach(older -> pingBoth(older, newer)));
    state = latest;
    if (reconnected) {
      probes.clear();
      awaitIdentify();
    }
  }

  private void pingBoth(Connection older, Connection newer) {
    PingTimeout timeout =
        new PingTimeout(older, older.stats().bytesIn(), older.ping().toCompletableFuture(), newer);
    var self = getContext().getSelf();
    Alarms alarms = swarm.tools.alarms();
    newer
        .ping()
        .thenAccept(rtt -> alarms.in(PING_GRACE_MS + rtt.toMillis(), () -> self.tell(timeout)));
  }

  private void closeIfDead(PingTimeout ping) {
    boolean silent = !ping.pong.isDone() && ping.older.stats().bytesIn() == ping.bytesIn;
    if (silent && !ping.newer.isClosed()) {
      String detail = "the connection is unresponsive, and a newer one has replaced it";
      swarm.connections().close(ping.older, new Reason(ErrorCode.SUPPLANTED, detail));
    }
  }

  private static boolean crossesNetwork(Connection connection) {
    return !connection.relayed() && connection.remoteAddress().scope() != AddressScope.LOOPBACK;
  }

  private void awaitIdentify() {
    if (!state.identified()) {
      timers.startSingleTimer(
          IdentifyTimeout.class,
          new IdentifyTimeout(state.epoch()),
          swarm.settings.identifyTimeout());
    }
  }

  private void onIdentifyTimeout(long epoch) {
    if (epoch == state.epoch() && !state.identified()) {
      swarm.tools.counters().count("peer.not_identified");
      swarm.settings.modules().stream()
          .map(ProtocolModule::protocols)
          .filter(protocols -> !protocols.isEmpty())
          .forEach(probes::add);
      probeNext();
    }
  }

  private void probeNext() {
    while (!probes.isEmpty() && state.bestOf(probes.element()).isPresent()) {
      probes.remove();
    }
    if (probes.isEmpty() || state.identified()) {
      return;
    }
    var self = getContext().getSelf();
    PeerId peer = state.peer();
    var unused =
        state
            .connections()
            .getFirst()
            .open(probes.remove())
            .whenComplete(
                (substream, cause) -> {
                  if (substream != null) {
                    swarm.connections().addNegotiatedProtocol(peer, substream.protocol());
                    substream.reset(ErrorCode.NO_ERROR);
                  }
                  // A rejected protocol id affects only this probe. After any other failure,
                  // probing the remaining protocols would fail too.
                  boolean rejected = cause instanceof TransportException.NegotiationFailed;
                  self.tell(new ProbeCompleted(substream == null && !rejected));
                });
  }
}
