package io.kaiku.nat.relay.actor;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.nat.relay.core.CircuitRelay;
import io.kaiku.node.carrier.Requests;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The settings of the relay client and service. {@code reference.conf} explains them under {@code
 * kaiku.relay}.
 *
 * @param staticRelays each address ends in {@code /p2p/…}
 * @param autoRelays the number of relays to discover while the peer is not publicly reachable
 */
public record RelaySettings(
    List<Multiaddr> staticRelays,
    int autoRelays,
    boolean serviceEnabled,
    CircuitRelay.Resources resources,
    Requests.Bounds requests) {

  /** Validates the values. */
  public RelaySettings {
    staticRelays = List.copyOf(staticRelays);
    if (autoRelays < 0 || autoRelays > 8) {
      throw new IllegalArgumentException(
          "kaiku.relay.auto-relays must be 0 to 8, not " + autoRelays);
    }
    for (Multiaddr relay : staticRelays) {
      if (relay.peerId().isEmpty()) {
        throw new IllegalArgumentException(
            "kaiku.relay.static-relays must end in /p2p/ and the PeerId of the relay, but is "
                + relay);
      }
    }
    if (resources.maxReservations() < 1
        || resources.maxReservationsPerIp() < 1
        || resources.maxCircuitsPerPeer() < 1
        || resources.ttlSeconds() < 60) {
      throw new IllegalArgumentException(
          "kaiku.relay.serve: max-reservations, max-reservations-per-ip and max-circuits-per-peer"
              + " must be positive, and reservation-ttl must be at least one minute");
    }
    if (resources.ipv6PrefixLength() < 1 || resources.ipv6PrefixLength() > 128) {
      throw new IllegalArgumentException(
          "kaiku.relay.serve.ipv6-prefix-length must be 1 to 128, not "
              + resources.ipv6PrefixLength());
    }
  }

  /**
   * Parses the settings below {@code kaiku.relay}.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static RelaySettings parse(Config relay) {
    Config serve = relay.getConfig("serve");
    try {
      List<Multiaddr> staticRelays = new ArrayList<>();
      for (String text : relay.getStringList("static-relays")) {
        staticRelays.add(Multiaddr.parse(text));
      }
      Set<PeerId> trusted = new LinkedHashSet<>();
      for (String text : serve.getStringList("trusted")) {
        trusted.add(PeerId.parse(text));
      }
      CircuitLimit limit =
          new CircuitLimit(
              maxSeconds(serve.getDuration("max-duration")), serve.getBytes("max-bytes"));
      return new RelaySettings(
          staticRelays,
          relay.getInt("auto-relays"),
          serve.getBoolean("enabled"),
          new CircuitRelay.Resources(
              serve.getInt("max-reservations"),
              serve.getInt("max-reservations-per-ip"),
              serve.getInt("ipv6-prefix-length"),
              serve.getInt("max-circuits-per-peer"),
              serve.getDuration("reservation-ttl").toSeconds(),
              limit,
              trusted),
          Requests.Bounds.parse(relay, "kaiku.relay"));
    } catch (MalformedException e) {
      throw new IllegalArgumentException("kaiku.relay: " + e.getMessage(), e);
    }
  }

  List<PeerId> staticRelayIds() {
    return staticRelays.stream().map(relay -> relay.peerId().orElseThrow()).distinct().toList();
  }

  /** Returns a limit in the protocol's unit, which is seconds in 32 bits, with 0 for none. */
  private static long maxSeconds(Duration limit) {
    if (limit.isPositive() && limit.toSeconds() == 0) {
      throw new IllegalArgumentException(
          "kaiku.relay.serve.max-duration must be at least 1s, or 0 for no limit, but is "
              + limit.toMillis()
              + " ms");
    }
    return Math.clamp(limit.toSeconds(), 0, 0xFFFF_FFFFL);
  }
}
