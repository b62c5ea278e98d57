package io.kaiku.nat.relay.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.reach.Port;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The {@code /p2p-circuit} addresses that a peer advertises for its reservations. */
final class CircuitAddresses {
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");
  private static final int MAX_PER_RELAY = 4;

  /** Further addresses of each relay, which only browsers can dial. */
  private static final int MAX_FOR_BROWSERS = 2;

  private final Map<PeerId, List<Multiaddr>> byRelay = new LinkedHashMap<>();

  /**
   * Replaces the addresses of a relay. It omits the private addresses of a public relay, and those
   * that are too long to be extended to a circuit address.
   *
   * @param dialed the addresses at which this peer has reached the relay; they take precedence
   * @param reported the addresses in the relay's reservation response
   */
  void put(PeerId relay, List<Multiaddr> dialed, List<Multiaddr> reported) {
    boolean isPublic = dialed.stream().anyMatch(address -> address.scope() == AddressScope.PUBLIC);
    List<Multiaddr> usable =
        Stream.concat(dialed.stream(), reported.stream().map(Multiaddr::withoutPeerId))
            .filter(
                address ->
                    address.scope() == AddressScope.NAME
                        || (address.scope() == AddressScope.OVERLAY && dialed.contains(address))
                        || Port.isOutside(address, !isPublic))
            .filter(
                address ->
                    address.bytes().size() < Multiaddr.MAX_SIZE / 2
                        && address.components().size() < 8)
            .distinct()
            .toList();
    byRelay.put(
        relay,
        Stream.concat(
                usable.stream()
                    .filter(address -> !BrowserAddresses.contains(address))
                    .limit(MAX_PER_RELAY),
                usable.stream().filter(BrowserAddresses::contains).limit(MAX_FOR_BROWSERS))
            .map(address -> address.withoutPeerId().withPeerId(relay).encapsulate(CIRCUIT))
            .toList());
  }

  void remove(PeerId relay) {
    byRelay.remove(relay);
  }

  List<Multiaddr> all() {
    return byRelay.values().stream().flatMap(List::stream).toList();
  }
}
