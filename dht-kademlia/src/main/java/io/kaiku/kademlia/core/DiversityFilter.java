package io.kaiku.kademlia.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import java.net.Inet4Address;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Lets only so many peers of one network of public addresses in: whoever makes up peers has few
 * networks. Private addresses count for nothing, for many peers of one site are nothing unusual.
 */
final class DiversityFilter {
  private final int bits;
  private final int most;
  private final Map<IpPrefix, Integer> admitted = new LinkedHashMap<>();

  /** Nobody is in yet; a network has so many bits of IPv4, and twice as many of IPv6. */
  DiversityFilter(int bits, int most) {
    this.bits = bits;
    this.most = most;
  }

  boolean admits(Contact contact) {
    if (contact.addresses().isEmpty()) {
      return true;
    }
    var networks = networks(contact.addresses(), bits);
    if (networks.stream().anyMatch(network -> admitted.getOrDefault(network, 0) >= most)) {
      return false;
    }
    networks.forEach(network -> admitted.merge(network, 1, Integer::sum));
    return true;
  }

  static Set<IpPrefix> networks(List<Multiaddr> addresses, int bits) {
    return addresses.stream()
        .filter(address -> address.scope() == AddressScope.PUBLIC)
        .flatMap(address -> address.ip().stream())
        .map(ip -> IpPrefix.of(ip, ip instanceof Inet4Address ? bits : 2 * bits))
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
