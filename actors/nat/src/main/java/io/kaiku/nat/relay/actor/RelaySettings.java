package io.kaiku.nat.relay.actor;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.node.carrier.Requests;
import io.kaiku.reach.relay.RelayService;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * How relays are used; every value is explained in {@code reference.conf} under {@code
 * kaiku.relay}.
 *
 * @param via relays through which others reach us; each ends in {@code /p2p/…}
 * @param find how many we find by ourselves while nobody can dial us
 * @param serves whether we are a relay
 * @param grants of the relay that we are
 * @param requests how what is asked of relays is bounded
 */
public record RelaySettings(
    List<Multiaddr> via,
    int find,
    boolean serves,
    RelayService.Grants grants,
    Requests.Bounds requests) {

  /** Checks the values. */
  public RelaySettings {
    via = List.copyOf(via);
    if (find < 0 || find > 8) {
      throw new IllegalArgumentException("kaiku.relay.find must be 0 to 8, not " + find);
    }
    for (Multiaddr relay : via) {
      if (relay.peerId().isEmpty()) {
        throw new IllegalArgumentException(
            "kaiku.relay.via must end in /p2p/ and the PeerId of the relay, not as " + relay);
      }
    }
    if (grants.reservations() < 1
        || grants.perAddress() < 1
        || grants.circuits() < 1
        || grants.ttlSeconds() < 60) {
      throw new IllegalArgumentException(
          "kaiku.relay.serve needs at least 1 of each thing, and a ttl of a minute or more");
    }
    if (grants.ipv6PrefixLength() < 1 || grants.ipv6PrefixLength() > 128) {
      throw new IllegalArgumentException(
          "kaiku.relay.serve.ipv6-prefix-length must be 1 to 128, not "
              + grants.ipv6PrefixLength());
    }
  }

  /**
   * Reads the settings below {@code kaiku.relay}.
   *
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static RelaySettings parse(Config relay) {
    Config serve = relay.getConfig("serve");
    try {
      List<Multiaddr> via = new ArrayList<>();
      for (String text : relay.getStringList("via")) {
        via.add(Multiaddr.parse(text));
      }
      Set<PeerId> trusted = new LinkedHashSet<>();
      for (String text : serve.getStringList("trusted")) {
        trusted.add(PeerId.parse(text));
      }
      CircuitLimit limit =
          new CircuitLimit(
              serve.getDuration("max-duration").toSeconds(), serve.getBytes("max-bytes"));
      return new RelaySettings(
          via,
          relay.getInt("find"),
          serve.getBoolean("mode"),
          new RelayService.Grants(
              serve.getInt("reservations"),
              serve.getInt("reservations-per-address"),
              serve.getInt("ipv6-prefix-length"),
              serve.getInt("circuits-per-peer"),
              serve.getDuration("ttl").toSeconds(),
              limit,
              trusted),
          Requests.Bounds.parse(relay, "kaiku.relay"));
    } catch (MalformedException e) {
      throw new IllegalArgumentException("kaiku.relay: " + e.getMessage(), e);
    }
  }
}
