package io.kaiku.border.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import java.util.List;
import java.util.stream.Stream;

/**
 * A border node, and the border nodes through which it is reached.
 *
 * @param hops ends with that border node
 * @param local the addresses at which the peers of its own site dial it
 * @param external the addresses at which the border nodes of other sites dial it
 */
public record Route(List<Hop> hops, List<Multiaddr> local, List<Multiaddr> external) {
  /** Allows for a third site that a circuit enters and leaves at different border nodes. */
  static final int MAX_HOPS = 4;

  static final int MAX_ADDRESSES = 4;
  static final int MAX_ADDRESS_BYTES = 288;

  /** Creates a route, and omits the addresses beyond the limits of the wire format. */
  public Route {
    hops = List.copyOf(hops);
    local = withinLimits(local);
    external = withinLimits(external);
  }

  private static List<Multiaddr> withinLimits(List<Multiaddr> addresses) {
    return addresses.stream()
        .filter(address -> address.bytes().size() <= MAX_ADDRESS_BYTES)
        .limit(MAX_ADDRESSES)
        .toList();
  }

  /** Returns the border node at which the route ends. */
  public Hop target() {
    return hops.getLast();
  }

  /** Omits the DNS names, by which a hint could lead to a host that its sender cannot address. */
  Route withoutNames() {
    return new Route(hops, withoutNames(local), withoutNames(external));
  }

  private static List<Multiaddr> withoutNames(List<Multiaddr> addresses) {
    return addresses.stream().filter(at -> at.ip().isPresent() || at.has(Protocol.MEMORY)).toList();
  }

  /** Returns the route of a border node that passes circuits to the start of this one. */
  Route from(Hop border) {
    return new Route(Stream.concat(Stream.of(border), hops.stream()).toList(), local, external);
  }
}
