package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.Swarm;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;

/**
 * Runs the gossipsub router of one peer as an actor. The application's state is kept in {@link
 * PubSub}, so a restarted router continues where its predecessor stopped.
 */
public final class GossipsubModule implements ProtocolModule<GossipsubModule.Request> {
  /** A message to the actor. Applications use {@link #pubSub} instead. */
  public sealed interface Request {}

  /** Initializes the router after the actor has started or restarted. */
  record Start() implements Request {}

  /** Signals that {@link PubSub} has changes or publishes for the router. */
  record Wake() implements Request {}

  /** Passes a command to the router. The command is not retried if the router crashes. */
  record Execute(GossipsubCommand command, Runnable onDequeued) implements Request {}

  /** Starts an orderly shutdown. */
  record Shutdown(Runnable flushed) implements Request {}

  private final GossipsubSettings settings;
  private final boolean hasRouter;
  private @Nullable PubSub pubSub;

  public GossipsubModule(GossipsubSettings settings) {
    this(settings, true);
  }

  /**
   * Creates a module.
   *
   * @param hasRouter if false, the module must not be started, and publishes go to its {@link
   *     Outlet}
   */
  public GossipsubModule(GossipsubSettings settings, boolean hasRouter) {
    this.settings = settings;
    this.hasRouter = hasRouter;
  }

  /** Returns the publish-subscribe API to another module of the same peer. */
  public PubSub pubSub(ProtocolContext context) {
    return pubSub(context.tools(), context.self().identity(), context.swarm());
  }

  /** Returns the publish-subscribe API of the peer that was started with this module. */
  public PubSub pubSub(PeerHandle peer) {
    PubSub result = pubSub(peer.tools(), peer.self().identity(), peer.swarm());
    // A router that is being restarted when the peer stops never receives Shutdown.
    var unused = peer.stopped().whenComplete((done, failure) -> result.terminate());
    return result;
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
    PubSub shared = pubSub(context);
    return Incarnation.<Request, GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent>behavior(
        Request.class, context, incarnation -> new GossipsubActorAdapter(shared, incarnation));
  }

  @Override
  public Optional<Request> farewell(Runnable flushed) {
    return Optional.of(new Shutdown(flushed));
  }

  private synchronized PubSub pubSub(Tools tools, Identity identity, Swarm swarm) {
    if (pubSub == null) {
      Executor callbacks = task -> Thread.ofVirtual().name("kaiku-gossipsub").start(task);
      pubSub = new PubSub(settings, identity, () -> Authorizers.of(swarm), tools, callbacks);
      var unused = Authorizers.onChange(swarm, pubSub::wakeRouter);
      if (!hasRouter) {
        pubSub.replaceRouter();
      }
    }
    if (!pubSub.belongsTo(tools)) {
      throw new IllegalStateException(
          "this gossipsub module serves another peer: give every peer a module of its own");
    }
    return pubSub;
  }
}
