package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.machine.Machine;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.reach.relay.RelayService;
import java.util.List;

/**
 * A relay: leads peers that cannot be dialed to those who want to talk to them. Its actor is told
 * nothing. One instance serves one peer.
 */
public final class RelayServiceModule extends MachineModule<Void, RelayMessage, Void, Void> {
  private final RelaySettings settings;
  private volatile RelayService.Load load = new RelayService.Load(0, 0);

  /** A module with these settings. */
  public RelayServiceModule(RelaySettings settings) {
    super("relay", Void.class, List.of(RelayMessage.HOP));
    this.settings = settings;
  }

  /** What it does for others now. */
  public RelayService.Load load() {
    return load;
  }

  @Override
  protected Machine<Void, RelayMessage, Void, Void> machine(ProtocolContext context) {
    RelayService service = new RelayService(context.localPeer(), settings.grants());
    return (in, nowMs, out) -> {
      service.handle(in, nowMs, out);
      load = service.load();
    };
  }

  @Override
  protected Carrier<RelayMessage> carrier() {
    return new HopHandler(settings.requests());
  }

  /** Who is led somewhere need not be a relay. */
  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected void happened(Void nothing, Life<Void, RelayMessage> life) {}
}
