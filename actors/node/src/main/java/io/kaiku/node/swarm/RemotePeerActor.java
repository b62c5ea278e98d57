package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolModule;
import java.time.Duration;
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
import org.jspecify.annotations.Nullable;

/**
 * One connected remote peer. It sees to it that we learn what the peer speaks, also when the peer
 * never answers identify: after the deadline each protocol of ours is proposed to it in turn, and
 * the answers are taken for what they are.
 *
 * <p>A peer on another host that connects once more may have lost its older connections, of which
 * no packet tells us. Those that stay silent while the new one answers are closed.
 *
 * <p>Lives from the first connection to the last. Killing it costs no connection.
 */
final class RemotePeerActor extends AbstractMatchingBehavior<RemotePeerActor.Command> {

  /** What the actor is told. */
  sealed interface Command {}

  /** The peer has changed. */
  record Changed(PeerState state) implements Command {}

  private record Silent(long epoch) implements Command {}

  private record Answered(boolean over) implements Command {}

  /** An old connection was pinged some time ago, when it had received so many bytes. */
  private record Doubted(Connection old, long bytesIn, CompletableFuture<?> pong, Connection newer)
      implements Command {}

  /** How much longer than a new connection an old one may take to answer. */
  private static final long DOUBT_MS = 1_500;

  private final SwarmState hub;
  private final TimerScheduler<Command> timers;
  private final Deque<List<String>> unasked = new ArrayDeque<>();
  private PeerState state;

  static Behavior<Command> create(SwarmState hub, PeerId peer) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> {
                  Optional<PeerState> state = hub.table().peer(peer);
                  return state.isPresent()
                      ? new RemotePeerActor(actor, timers, hub, state.get())
                      : Behaviors.stopped();
                }));
  }

  private RemotePeerActor(
      ActorContext<Command> actor,
      TimerScheduler<Command> timers,
      SwarmState hub,
      PeerState state) {
    super(actor);
    this.hub = hub;
    this.timers = timers;
    this.state = state;
    awaitIdentify();
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    return switch (command) {
      case Changed(PeerState now) -> changed(now);
      case Silent(long epoch) -> silent(epoch);
      case Doubted doubted -> judge(doubted);
      case Answered(boolean over) -> answered(over);
    };
  }

  private Behavior<Command> changed(PeerState now) {
    if (!now.connected()) {
      return Behaviors.stopped();
    }
    boolean another = now.epoch() != state.epoch();
    now.connections().stream()
        .filter(
            way ->
                way.direction() == Direction.INBOUND
                    && crossesNetwork(way)
                    && !state.connections().contains(way))
        .findFirst()
        .ifPresent(
            newer ->
                state.connections().stream()
                    .filter(RemotePeerActor::crossesNetwork)
                    .forEach(old -> doubt(old, newer)));
    state = now;
    if (another) {
      unasked.clear();
      awaitIdentify();
    }
    return this;
  }

  private void doubt(Connection old, Connection newer) {
    Doubted doubted =
        new Doubted(old, old.stats().bytesIn(), old.ping().toCompletableFuture(), newer);
    var self = getContext().getSelf();
    newer
        .ping()
        .thenAccept(
            rtt -> hub.tools().alarms().in(DOUBT_MS + rtt.toMillis(), () -> self.tell(doubted)));
  }

  private Behavior<Command> judge(Doubted it) {
    if (!it.pong.isDone() && it.old.stats().bytesIn() == it.bytesIn && !it.newer.isClosed()) {
      hub.table()
          .close(it.old, new Reason(ErrorCode.SUPPLANTED, "it is silent, and a newer one is not"));
    }
    return this;
  }

  private static boolean crossesNetwork(Connection connection) {
    return !connection.relayed() && connection.remoteAddress().scope() != AddressScope.LOOPBACK;
  }

  private void awaitIdentify() {
    if (!state.identified()) {
      Duration deadline = hub.settings().config().identifyDeadline();
      timers.startSingleTimer(Silent.class, new Silent(state.epoch()), deadline);
    }
  }

  private Behavior<Command> silent(long epoch) {
    if (epoch == state.epoch() && !state.identified()) {
      hub.tools().counters().count("peer.not_identified");
      hub.settings().modules().stream()
          .map(ProtocolModule::protocols)
          .filter(protocols -> !protocols.isEmpty())
          .forEach(unasked::add);
      askNext();
    }
    return this;
  }

  private Behavior<Command> answered(boolean over) {
    if (over) {
      unasked.clear();
    }
    askNext();
    return this;
  }

  private void askNext() {
    while (!unasked.isEmpty() && state.bestOf(unasked.element()).isPresent()) {
      unasked.remove();
    }
    if (unasked.isEmpty() || state.identified()) {
      return;
    }
    var self = getContext().getSelf();
    var unused =
        state
            .connections()
            .getFirst()
            .open(unasked.remove())
            .whenComplete((substream, cause) -> self.tell(new Answered(learn(substream, cause))));
  }

  /** Whether asking further is in vain. */
  private boolean learn(@Nullable Substream substream, @Nullable Throwable cause) {
    if (substream != null) {
      hub.table().seen(state.peer(), substream.protocol());
      substream.reset(ErrorCode.NO_ERROR);
      return false;
    }
    return !(cause instanceof TransportException.NegotiationFailed);
  }
}
