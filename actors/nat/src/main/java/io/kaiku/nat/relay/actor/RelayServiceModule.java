package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.machine.Observer;
import io.kaiku.nat.relay.core.CircuitRelay;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.shaping.TrafficControl;
import io.kaiku.reach.relay.RelayService;
import java.util.List;
import org.apache.pekko.actor.typed.Behavior;

/** Runs a {@link CircuitRelay}. One instance serves one peer. */
public final class RelayServiceModule implements ProtocolModule<Void> {
  private final RelaySettings settings;
  private final TrafficControl traffic;
  private volatile RelayService.Load load = new RelayService.Load(0, 0);

  /** Creates the module. */
  public RelayServiceModule(RelaySettings settings, TrafficControl traffic) {
    this.traffic = traffic;
    this.settings = settings;
  }

  /** Returns the current number of reservations and circuits. */
  public RelayService.Load load() {
    return load;
  }

  @Override
  public String name() {
    return "relay";
  }

  @Override
  public String actorPath() {
    return "relay/service";
  }

  @Override
  public List<String> protocols() {
    return List.of(RelayMessage.HOP);
  }

  @Override
  public Behavior<Void> behavior(ProtocolContext context) {
    return Incarnation.behavior(Void.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter extends StateMachineAdapter<Void, RelayMessage, Void, Void> {
    private final CircuitRelay machine =
        new CircuitRelay(context.localPeer(), settings.resources());

    ActorAdapter(Incarnation<Void, RelayMessage> incarnation) {
      super(incarnation);
    }

    @Override
    public CircuitRelay machine() {
      return machine;
    }

    @Override
    public Carrier<RelayMessage> carrier() {
      return new RelayStreamHandler(host(), settings.requests(), traffic);
    }

    @Override
    public List<String> protocols() {
      return List.of(RelayMessage.HOP);
    }

    /**
     * Reports every connected peer to the {@link CircuitRelay}, whichever protocols it supports,
     * because clients do not advertise the hop protocol.
     */
    @Override
    public boolean isForAll() {
      return true;
    }

    @Override
    public Observer<Void, RelayMessage, Void, Void> observer() {
      return (in, effects, nowMs) -> load = machine.load();
    }

    @Override
    public void emitted(Void none) {}
  }
}
