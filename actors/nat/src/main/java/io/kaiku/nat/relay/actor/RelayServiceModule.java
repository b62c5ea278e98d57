package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.nat.relay.core.CircuitRelay;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.reach.relay.RelayService;
import io.kaiku.shaping.TrafficControl;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.Behavior;

/** Runs a {@link CircuitRelay}. One instance serves one peer. */
public final class RelayServiceModule implements ProtocolModule<Void> {
  private final RelaySettings settings;
  private final TrafficControl traffic;
  private final CircuitRelay.Resources resources;
  private final boolean isStandby;
  private volatile Predicate<PeerId> needsNoReservation = peer -> false;
  private boolean isOnlyForDevices;
  private volatile boolean isDraining;
  private volatile boolean isRunning;
  private volatile RelayService.Load load = new RelayService.Load(0, 0);

  /** Creates the module of a dedicated relay. */
  public RelayServiceModule(RelaySettings settings, TrafficControl traffic) {
    this(settings, traffic, settings.resources(), false);
  }

  private RelayServiceModule(
      RelaySettings settings,
      TrafficControl traffic,
      CircuitRelay.Resources resources,
      boolean isStandby) {
    this.traffic = traffic;
    this.settings = settings;
    this.resources = resources;
    this.isStandby = isStandby;
    this.isRunning = !isStandby;
  }

  /**
   * Creates the module of a standby, which serves only after {@link #act}. Its reservations last at
   * most the drain time, so that none is left when it has drained.
   */
  public static RelayServiceModule standby(
      RelaySettings settings, TrafficControl traffic, Duration drainTime) {
    return new RelayServiceModule(
        settings, traffic, settings.resources().withMaxTtl(drainTime.toSeconds()), true);
  }

  /** Creates the module of a peer that relays only for the devices on its links. */
  public static RelayServiceModule forDevices(RelaySettings settings, TrafficControl traffic) {
    var module = new RelayServiceModule(settings, traffic);
    module.isOnlyForDevices = true;
    return module;
  }

  /**
   * Starts, drains or stops the service of a standby. Established circuits continue in any case.
   *
   * @param draining whether to refuse reservations and their renewal
   */
  public void act(LocalPeer self, boolean running, boolean draining) {
    isDraining = draining;
    isRunning = running;
    self.withhold(RelayMessage.HOP, !running);
  }

  /** Makes the relay connect to the peers that a test selects, also without a reservation. */
  public void serveWithoutReservation(Predicate<PeerId> peers) {
    needsNoReservation = peers;
  }

  @Override
  public boolean isWithheldAtFirst() {
    return isStandby;
  }

  /** Returns the current number of reservations and circuits. */
  public RelayService.Load load() {
    RelayService.Load current = load;
    return isRunning ? current : new RelayService.Load(0, current.circuits());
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
        new CircuitRelay(
            context.localPeer(),
            resources,
            () -> isDraining,
            peer -> needsNoReservation.test(peer));

    ActorAdapter(Incarnation<Void, RelayMessage> incarnation) {
      super(incarnation);
    }

    @Override
    public CircuitRelay machine() {
      return isOnlyForDevices ? machine.onlyForDevices() : machine;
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
