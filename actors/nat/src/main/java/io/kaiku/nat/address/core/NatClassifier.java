package io.kaiku.nat.address.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import java.net.InetAddress;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Derives the mapping and filtering behavior of a NAT (RFC 4787, sections 4.1 and 5).
 *
 * <p>The mapping follows from the addresses that observers in different networks report. The
 * filtering follows from AutoNAT, whose dial-backs come from a contacted host and a new port.
 *
 * @param forwarded the announced or mapped addresses that a router forwards to this peer
 * @param reachability the results of AutoNAT
 */
record NatClassifier(List<Multiaddr> forwarded, Map<Multiaddr, Boolean> reachability) {

  /** Returns a listener's first forwarded address that has not failed an AutoNAT test. */
  Optional<Port> forwardedPort(Port.Kind kind, Multiaddr listener, boolean allowPrivate) {
    Nat open = new Nat(Mapping.UNKNOWN, Filtering.ENDPOINT_INDEPENDENT);
    return forwarded.stream()
        .filter(address -> kind.has(address) && Port.isOutside(address, allowPrivate))
        .filter(address -> reachability.getOrDefault(address, true))
        .findFirst()
        .map(address -> new Port(listener, address, open, 0, List.of()));
  }

  /**
   * Classifies the NAT in front of a listener.
   *
   * @param sightings the address that each observer group has reported, newest last
   * @param nextPort the predicted external port, or 0 if the NAT does not assign ports sequentially
   * @return empty if the listener is not public and has not been observed
   */
  Optional<Port> observedPort(Multiaddr listener, List<Multiaddr> sightings, int nextPort) {
    if (sightings.isEmpty() && listener.scope() != AddressScope.PUBLIC) {
      return Optional.empty();
    }
    Multiaddr address = sightings.isEmpty() ? listener : mostReported(sightings);
    boolean preservesPort = Port.numberOf(address) == Port.numberOf(listener);
    int agreeing = Collections.frequency(sightings, address);
    Mapping mapping;
    if (address.equals(listener)) {
      mapping = Mapping.NONE;
    } else if (2 * agreeing > sightings.size() && (agreeing > 1 || preservesPort)) {
      mapping = Mapping.ENDPOINT_INDEPENDENT;
    } else if (sightings.stream().filter(seen -> seen.ip().equals(address.ip())).distinct().count()
        < 2) {
      mapping = Mapping.UNKNOWN;
    } else {
      mapping = nextPort != 0 ? Mapping.SEQUENTIAL : Mapping.ENDPOINT_DEPENDENT;
    }
    boolean needsPrediction = mapping == Mapping.SEQUENTIAL || mapping == Mapping.UNKNOWN;
    Nat nat = new Nat(mapping, filtering(address, mapping));
    return Optional.of(new Port(listener, address, nat, needsPrediction ? nextPort : 0, sightings));
  }

  /** Returns the most reported port of the most reported IP address. The newest wins a tie. */
  private static Multiaddr mostReported(List<Multiaddr> sightings) {
    Map<Optional<InetAddress>, Integer> hosts = new HashMap<>();
    Map<Multiaddr, Integer> addresses = new HashMap<>();
    for (Multiaddr seen : sightings) {
      hosts.merge(seen.ip(), 1, Integer::sum);
      addresses.merge(seen, 1, Integer::sum);
    }
    return Collections.max(
        sightings.reversed(),
        Comparator.<Multiaddr>comparingInt(seen -> hosts.getOrDefault(seen.ip(), 0))
            .thenComparingInt(seen -> addresses.getOrDefault(seen, 0)));
  }

  /** Assumes a restricted cone where AutoNAT cannot distinguish it from a full cone. */
  private Filtering filtering(Multiaddr address, Mapping mapping) {
    if (mapping == Mapping.SEQUENTIAL || mapping == Mapping.ENDPOINT_DEPENDENT) {
      return Filtering.PORT_DEPENDENT;
    }
    Boolean reachable = reachability.get(address);
    if (reachable == null) {
      return Filtering.UNKNOWN;
    }
    if (!reachable) {
      return Filtering.PORT_DEPENDENT;
    }
    return mapping == Mapping.NONE || forwarded.contains(address)
        ? Filtering.ENDPOINT_INDEPENDENT
        : Filtering.ADDRESS_DEPENDENT;
  }
}
