package io.kaiku.nat.stun.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nat.stun.core.StunResponder;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.PreRestart;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Attaches a {@link StunResponder} to the QUIC listening ports while its actor runs. Requests are
 * handled on the event loops of the sockets, because a flood would fill a mailbox.
 */
public final class StunServiceModule implements ProtocolModule<Void> {
  private final StunResponder.Limits limits;

  /** Creates the module. */
  public StunServiceModule(StunResponder.Limits limits) {
    this.limits = limits;
  }

  @Override
  public String name() {
    return "stun_service";
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Void> behavior(ProtocolContext context) {
    return Behaviors.setup(
        actor -> {
          Runnable detach = attach(context);
          return Behaviors.receive(Void.class)
              .onSignal(PreRestart.class, signal -> same(detach))
              .onSignal(PostStop.class, signal -> same(detach))
              .build();
        });
  }

  private static Behavior<Void> same(Runnable action) {
    action.run();
    return Behaviors.same();
  }

  /** Starts to respond, and returns an action that stops it. */
  private Runnable attach(ProtocolContext context) {
    Tools tools = context.tools();
    var responder = new StunResponder(limits, tools.random(), tools.clock().nowMs());
    return context
        .swarm()
        .stunPorts()
        .map(ports -> ports.serve((from, packet) -> respond(context, responder, from, packet)))
        .orElse(() -> {});
  }

  private static Optional<Bytes> respond(
      ProtocolContext context, StunResponder responder, Multiaddr from, Bytes packet) {
    Tools tools = context.tools();
    Multiaddr source = from.decapsulate(Protocol.QUIC_V1);
    if (!context.swarm().isAllowed(source)) {
      tools.counters().count("stun.dropped.gater");
      return Optional.empty();
    }
    StunResponder.Result result;
    synchronized (responder) { // each listening port has its own event loop
      result = responder.handle(source, packet, tools.clock().nowMs());
    }
    return switch (result) {
      case StunResponder.Respond(Bytes response) -> {
        tools.counters().count("stun.responses");
        yield Optional.of(response);
      }
      case StunResponder.Drop reason -> {
        tools.counters().count("stun.dropped." + reason.name().toLowerCase(Locale.ROOT));
        yield Optional.empty();
      }
    };
  }
}
