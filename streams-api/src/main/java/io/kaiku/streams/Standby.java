package io.kaiku.streams;

import io.kaiku.discovery.standby.core.Advert;
import io.kaiku.discovery.standby.core.RoleState;
import io.kaiku.discovery.standby.core.SelfHealing;
import io.kaiku.discovery.standby.core.StandbyRole;
import io.kaiku.discovery.standby.core.StandbyRoster;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.internal.peer.PeerRuntime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * A snapshot of a standby in one of its roles.
 *
 * @see Peer#standbys
 * @see PeerBuilder#standby
 */
public final class Standby {
  /** The state of a standby in a role. */
  public enum State {
    /** It cannot take over, because it is not known to be reachable. */
    UNAVAILABLE,
    /** It can take over, but is not needed or not elected yet. */
    READY,
    /** It has taken over. */
    SERVING,
    /** It is stepping down, and still serves while its users move to other servers. */
    DRAINING;

    /** Returns the name in lower case, as in metrics and the admin API. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private final PeerId peer;
  private final String role;
  private final State state;

  private Standby(PeerId peer, StandbyRole role, RoleState state) {
    this.peer = peer;
    this.role = role.key();
    this.state = stateOf(state);
  }

  /** Returns the ID of the standby. */
  public PeerId peer() {
    return peer;
  }

  /** Returns the role: {@code relay}, {@code dht} or {@code seed}. Later releases may add roles. */
  public String role() {
    return role;
  }

  /** Returns the state. That of a remote standby is the last one that it has advertised. */
  public State state() {
    return state;
  }

  @Override
  public String toString() {
    return peer + " " + role + " " + state;
  }

  static List<Standby> all(PeerRuntime runtime) {
    PeerId self = runtime.handle().id();
    SelfHealing.Snapshot snapshot = runtime.protocols().selfHealing().snapshot();
    List<Standby> all = new ArrayList<>();
    snapshot.roles().forEach((role, status) -> all.add(new Standby(self, role, status.state())));
    snapshot.adverts().stream()
        .map(StandbyRoster.Entry::advert)
        .filter(advert -> !advert.peer().equals(self))
        .sorted(Comparator.comparing(Advert::peer).thenComparing(Advert::role))
        .forEach(advert -> all.add(new Standby(advert.peer(), advert.role(), advert.state())));
    return List.copyOf(all);
  }

  /** Registers the gauges of the local peer's roles. */
  static void addGauges(PeerRuntime runtime) {
    var module = runtime.protocols().selfHealing();
    String peerTag = Metrics.peerTag(runtime.handle().id());
    for (StandbyRole role : module.roles()) {
      for (State state : State.values()) {
        runtime.addGauge(
            MetricNames.STANDBY,
            Map.of("peer", peerTag, "role", role.key(), "state", state.toString()),
            () -> {
              SelfHealing.RoleStatus status = module.snapshot().roles().get(role);
              return status != null && stateOf(status.state()) == state ? 1 : 0;
            });
      }
    }
  }

  private static State stateOf(RoleState state) {
    return switch (state) {
      case UNAVAILABLE -> State.UNAVAILABLE;
      case READY, CANDIDATE -> State.READY;
      case SERVING -> State.SERVING;
      case DRAINING -> State.DRAINING;
    };
  }
}
