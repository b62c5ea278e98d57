package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Determines the {@link AddressScope} of an address from its first component, unless the address is
 * relayed. IP addresses are classified by the IANA special-purpose registries (RFC 6890 and its
 * updates).
 */
final class ScopeClassifier {
  /**
   * The special-purpose address blocks. The first block that contains an address determines its
   * scope.
   */
  private static final List<Block> BLOCKS =
      List.of(
          new Block("0.0.0.0/32", AddressScope.UNSPECIFIED),
          new Block("0.0.0.0/8", AddressScope.RESERVED),
          new Block("10.0.0.0/8", AddressScope.PRIVATE),
          new Block("100.64.0.0/10", AddressScope.PRIVATE),
          new Block("127.0.0.0/8", AddressScope.LOOPBACK),
          new Block("169.254.0.0/16", AddressScope.LINK_LOCAL),
          new Block("172.16.0.0/12", AddressScope.PRIVATE),
          new Block("192.0.0.0/24", AddressScope.RESERVED),
          new Block("192.0.2.0/24", AddressScope.RESERVED),
          new Block("192.88.99.0/24", AddressScope.RESERVED),
          new Block("192.168.0.0/16", AddressScope.PRIVATE),
          new Block("198.18.0.0/15", AddressScope.RESERVED),
          new Block("198.51.100.0/24", AddressScope.RESERVED),
          new Block("203.0.113.0/24", AddressScope.RESERVED),
          new Block("224.0.0.0/4", AddressScope.MULTICAST),
          new Block("240.0.0.0/4", AddressScope.RESERVED),
          new Block("0.0.0.0/0", AddressScope.PUBLIC),
          new Block("::/128", AddressScope.UNSPECIFIED),
          new Block("::1/128", AddressScope.LOOPBACK),
          new Block("64:ff9b:1::/48", AddressScope.PRIVATE),
          new Block("2001::/23", AddressScope.RESERVED),
          new Block("2001:db8::/32", AddressScope.RESERVED),
          new Block("3fff::/20", AddressScope.RESERVED),
          new Block("2000::/3", AddressScope.PUBLIC),
          new Block("fc00::/7", AddressScope.PRIVATE),
          new Block("fe80::/10", AddressScope.LINK_LOCAL),
          new Block("fec0::/10", AddressScope.PRIVATE),
          new Block("ff00::/8", AddressScope.MULTICAST));

  private static final IpPrefix NAT64 = IpPrefix.of("64:ff9b::/96");
  private static final IpPrefix SIX_TO_FOUR = IpPrefix.of("2002::/16");

  private record Block(IpPrefix network, AddressScope scope) {
    Block(String network, AddressScope scope) {
      this(IpPrefix.of(network), scope);
    }
  }

  private ScopeClassifier() {}

  static AddressScope of(Multiaddr address) {
    if (address.has(Protocol.P2P_CIRCUIT)) {
      return AddressScope.RELAYED;
    }
    for (Component component : address.components()) {
      if (component.protocol() != Protocol.IP6ZONE) {
        return of(component);
      }
    }
    return AddressScope.NONE;
  }

  private static AddressScope of(Component first) {
    return switch (first.protocol()) {
      case IP4, IP6 -> ofIp(Bytes.wrap(first.ip().getAddress()));
      case DNS, DNS4, DNS6, DNSADDR -> ofName(first.text());
      case UNIX, MEMORY -> AddressScope.LOOPBACK;
      case LINK -> AddressScope.LINK_LOCAL;
      case ONION, ONION3, GARLIC32, GARLIC64 -> AddressScope.OVERLAY;
      default -> AddressScope.NONE;
    };
  }

  /**
   * Classifies an IP address. NAT64 and 6to4 addresses have the scope of the embedded IPv4 address.
   */
  private static AddressScope ofIp(Bytes ip) {
    if (NAT64.contains(ip)) {
      return ofIp(ip.slice(12));
    }
    if (SIX_TO_FOUR.contains(ip)) {
      return ofIp(ip.slice(2, 6));
    }
    for (Block block : BLOCKS) {
      if (block.network.contains(ip)) {
        return block.scope;
      }
    }
    return AddressScope.RESERVED;
  }

  /** Classifies a DNS name. An IPv4 literal in place of a name has the scope of that address. */
  private static AddressScope ofName(String name) {
    Optional<Bytes> literal = IpText.tryParse4(name);
    if (literal.isPresent()) {
      return ofIp(literal.get());
    }
    String lower = name.toLowerCase(Locale.ROOT);
    String relative = lower.endsWith(".") ? lower.substring(0, lower.length() - 1) : lower;
    if (relative.equals("localhost") || relative.endsWith(".localhost")) {
      return AddressScope.LOOPBACK;
    }
    if (relative.endsWith(".onion") || relative.endsWith(".i2p")) {
      return AddressScope.OVERLAY;
    }
    return relative.endsWith(".local") ? AddressScope.LINK_LOCAL : AddressScope.NAME;
  }
}
