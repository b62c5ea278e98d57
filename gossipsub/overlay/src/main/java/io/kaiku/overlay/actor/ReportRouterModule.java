package io.kaiku.overlay.actor;

import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.overlay.core.ReportRouter;
import io.kaiku.overlay.core.ReportRouter.Command;
import io.kaiku.overlay.core.ReportRouter.Event;
import io.kaiku.overlay.core.RouterMessage;
import java.util.List;
import java.util.function.Consumer;

/** Runs the {@link ReportRouter} of one peer as an actor. */
public final class ReportRouterModule
    extends MachineModule<Command, RouterMessage, ReportRouter.Timer, Event> {
  /** The timeout is short, so that a report can take another route before its member is missed. */
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(3_000, new PeerQuota.Bounds(4, 256));

  private volatile Consumer<Event> listener = event -> {};

  /** Creates the module. */
  public ReportRouterModule() {
    super("overlay", Command.class, List.of(ReportRouter.PROTOCOL));
  }

  /** Sets the receiver of the router's events. It runs in the actor, and must not block. */
  public void setListener(Consumer<Event> listener) {
    this.listener = listener;
  }

  @Override
  protected ReportRouter machine(ProtocolContext context) {
    return new ReportRouter(context.self().id(), context.tools().random());
  }

  @Override
  protected Carrier<RouterMessage> carrier() {
    return UnaryProtocol.of(
            ReportRouter.PROTOCOL,
            RouterMessage.MAX_BYTES,
            RouterMessage::encode,
            (connection, bytes) -> RouterMessage.decode(bytes))
        .carrier(BOUNDS);
  }

  @Override
  protected void happened(Event event, Life<Command, RouterMessage> incarnation) {
    listener.accept(event);
  }
}
