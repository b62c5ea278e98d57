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
 * A port at which a peer listens, as the outside sees it.
 *
 * @param listener where it listens
 * @param address where most observers see it
 * @param nat what stands between the two
 * @param next the port that the NAT is expected to give the next flow; 0 if that cannot be told
 * @param sightings what each network of observers has seen last; they differ if the NAT maps by
 *     destination, has several addresses, or somebody lies
 */
public record Port(
    Multiaddr listener, Multiaddr address, Nat nat, int next, List<Multiaddr> sightings) {

  /** The kinds of ports that can be punched. */
  public enum Kind {
    QUIC4,
    TCP4,
    QUIC6,
    TCP6;

    /** Empty for anything but plain TCP or QUIC at an IP address. */
    public static Optional<Kind> of(Multiaddr address) {
      List<Protocol> steps = address.components().stream().map(Component::protocol).toList();
      return Arrays.stream(values()).filter(kind -> kind.steps().equals(steps)).findFirst();
    }

    /** Whether an address is of this kind. */
    public boolean has(Multiaddr address) {
      return of(address).equals(Optional.of(this));
    }

    /** Whether it is one of UDP. */
    public boolean isQuic() {
      return this == QUIC4 || this == QUIC6;
    }

    private List<Protocol> steps() {
      Protocol ip = this == QUIC4 || this == TCP4 ? Protocol.IP4 : Protocol.IP6;
      return isQuic() ? List.of(ip, Protocol.UDP, Protocol.QUIC_V1) : List.of(ip, Protocol.TCP);
    }
  }

  /** Its transport and family. */
  public Kind kind() {
    return Kind.of(listener).orElseThrow();
  }

  /**
   * The probability that the next observer sees the same address, by the rule of succession; 1 for
   * an address that needs no observer.
   */
  public double confidence() {
    return sightings.isEmpty() ? 1 : (agreeing() + 1.0) / (sightings.size() + 2);
  }

  /** How many networks of observers see it at {@link #address}. */
  public int agreeing() {
    return Collections.frequency(sightings, address);
  }

  /** The number of the port of an address that has a {@link Kind}. */
  public static int numberOf(Multiaddr address) {
    return address.components().get(1).port();
  }

  /** The same address with another port. */
  public static Multiaddr withNumber(Multiaddr address, int number) {
    List<Component> parts = address.components();
    return Multiaddr.of(parts.get(0).ip(), parts.get(1).protocol(), number)
        .encapsulate(Multiaddr.of(parts.subList(2, parts.size())));
  }

  /**
   * Whether an address can be on the far side of a NAT.
   *
   * @param withPrivate whether the network between NATs is a private one
   */
  public static boolean isOutside(Multiaddr address, boolean withPrivate) {
    AddressScope scope = address.scope();
    return scope == AddressScope.PUBLIC
        || (withPrivate && (scope == AddressScope.PRIVATE || scope == AddressScope.LOOPBACK));
  }

  @Override
  public String toString() {
    String text = listener + " is " + address + " outside; " + nat;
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
        + (others.isEmpty() ? "" : "; others see " + others);
  }
}
