package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;

/**
 * Gossipsub for one peer: runs the router as an actor and keeps what local users want of it, so
 * that a router that was restarted goes on where its predecessor ended. An instance serves one
 * peer.
 */
public final class GossipsubModule implements ProtocolModule<GossipsubModule.Request> {

  /** What the actor is told; users go through {@link #pubSub}. */
  public sealed interface Request {}

  /** A new incarnation begins. */
  record Begin() implements Request {}

  /** Local users want something else than before. */
  record Wake() implements Request {}

  /** It is time to join and to leave topics. */
  record Move() implements Request {}

  /** A verdict on a message of one incarnation. */
  record Judged(long incarnation, long ticket, ValidationResult verdict) implements Request {}

  /** A command of a user that no later router needs. */
  record Pass(GossipsubCommand command, Runnable taken) implements Request {}

  /** The peer stops. */
  record Farewell(Runnable flushed) implements Request {}

  private final GossipsubSettings settings;
  private @Nullable PubSub pubSub;

  public GossipsubModule(GossipsubSettings settings) {
    this.settings = settings;
  }

  /** The topics of the peer that was started with this module. */
  public PubSub pubSub(PeerHandle peer) {
    return pubSub(peer.tools(), peer.self().identity());
  }

  @Override
  public String name() {
    return "gossipsub";
  }

  @Override
  public List<String> protocols() {
    return Gossipsub.PROTOCOLS;
  }

  @Override
  public Behavior<Request> behavior(ProtocolContext context) {
    PubSub locals = pubSub(context.tools(), context.self().identity());
    return MachineActor.<Request, GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent>create(
        Request.class,
        context,
        (actor, driver) -> new GossipsubShell(settings, context, locals, actor, driver));
  }

  @Override
  public Optional<Request> farewell(Runnable flushed) {
    return Optional.of(new Farewell(flushed));
  }

  private synchronized PubSub pubSub(Tools tools, Identity identity) {
    if (pubSub == null) {
      Executor users = task -> Thread.ofVirtual().name("kaiku-gossipsub").start(task);
      pubSub = new PubSub(settings, identity, tools, users);
    }
    if (!pubSub.areOf(tools)) {
      throw new IllegalStateException(
          "this gossipsub module serves another peer: give every peer a module of its own");
    }
    return pubSub;
  }
}
