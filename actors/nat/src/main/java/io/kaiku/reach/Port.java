package io.kaiku.reach;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.reach.nat.Nat;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * A listening port of this peer, its external address, and the type of the NAT in between.
 *
 * @param listener the local listen address
 * @param address the external address that most observers report
 * @param nat the type of the NAT or firewall in front of the port
 * @param next the external port that the NAT is predicted to assign to the next flow, or 0 if it
 *     cannot be predicted
 * @param sightings the latest address that each network of observers has reported. They differ if
 *     the NAT maps by destination or has several addresses, or if an observer lies
 */
public record Port(
    Multiaddr listener, Multiaddr address, Nat nat, int next, List<Multiaddr> sightings) {

  /** The combinations of transport and IP version that support hole punching. */
  public enum Kind {
    QUIC4,
    TCP4,
    QUIC6,
    TCP6;

    /** Returns the kind of an address, or empty unless it is plain TCP or QUIC at an IP address. */
    public static Optional<Kind> of(Multiaddr address) {
      List<Protocol> protocols = address.components().stream().map(Component::protocol).toList();
      return Arrays.stream(values()).filter(kind -> kind.protocols().equals(protocols)).findFirst();
    }

    /** Returns whether an address is of this kind. */
    public boolean has(Multiaddr address) {
      return of(address).equals(Optional.of(this));
    }

    /** Returns whether the transport is QUIC. */
    public boolean isQuic() {
      return this == QUIC4 || this == QUIC6;
    }

    private List<Protocol> protocols() {
      Protocol ip = this == QUIC4 || this == TCP4 ? Protocol.IP4 : Protocol.IP6;
      return isQuic() ? List.of(ip, Protocol.UDP, Protocol.QUIC_V1) : List.of(ip, Protocol.TCP);
    }
  }

  /** Returns the transport and IP version of this port. */
  public Kind kind() {
    return Kind.of(listener).orElseThrow();
  }

  /**
   * Returns the probability that the next observer reports the same address, by Laplace's rule of
   * succession. It is 1 for a public or forwarded address without observations.
   */
  public double confidence() {
    return sightings.isEmpty() ? 1 : (agreeing() + 1.0) / (sightings.size() + 2);
  }

  /** Returns the number of observer networks that report {@link #address}. */
  public int agreeing() {
    return Collections.frequency(sightings, address);
  }

  /** Returns the port number of an address that has a {@link Kind}. */
  public static int numberOf(Multiaddr address) {
    return address.components().get(1).port();
  }

  /** Returns a copy of an address with another port number. */
  public static Multiaddr withNumber(Multiaddr address, int number) {
    List<Component> parts = address.components();
    return Multiaddr.of(parts.get(0).ip(), parts.get(1).protocol(), number)
        .encapsulate(Multiaddr.of(parts.subList(2, parts.size())));
  }

  /**
   * Returns whether an address can be outside a NAT, which by default means that it is public.
   *
   * @param allowPrivate whether private and loopback addresses count too, because the network
   *     between the NATs is private
   */
  public static boolean isOutside(Multiaddr address, boolean allowPrivate) {
    AddressScope scope = address.scope();
    return scope == AddressScope.PUBLIC
        || (allowPrivate && (scope == AddressScope.PRIVATE || scope == AddressScope.LOOPBACK));
  }

  @Override
  public String toString() {
    String text = listener + " has the external address " + address + "; " + nat;
    if (sightings.isEmpty()) {
      return text;
    }
    List<Multiaddr> others =
        sightings.stream().filter(seen -> !seen.equals(address)).distinct().limit(3).toList();
    return text
        + "; "
        + agreeing()
        + " of "
        + sightings.size()
        + " observers agree, confidence "
        + Math.round(100 * confidence())
        + " %"
        + (others.isEmpty() ? "" : "; other observers report " + others);
  }
}
