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
 * Limits the number of peers per public IP prefix, because a Sybil attacker controls few prefixes.
 * Private addresses are exempt: many peers at one site are normal.
 */
final class DiversityFilter {
  private final int ipv4PrefixBits;
  private final int maxPerPrefix;
  private final Map<IpPrefix, Integer> admitted = new LinkedHashMap<>();

  /** Creates an empty filter. IPv6 prefixes are twice as long as IPv4 prefixes. */
  DiversityFilter(int ipv4PrefixBits, int maxPerPrefix) {
    this.ipv4PrefixBits = ipv4PrefixBits;
    this.maxPerPrefix = maxPerPrefix;
  }

  boolean tryAdmit(Contact contact) {
    if (contact.addresses().isEmpty()) {
      return true;
    }
    var prefixes = prefixes(contact.addresses(), ipv4PrefixBits);
    if (prefixes.stream().anyMatch(prefix -> admitted.getOrDefault(prefix, 0) >= maxPerPrefix)) {
      return false;
    }
    prefixes.forEach(prefix -> admitted.merge(prefix, 1, Integer::sum));
    return true;
  }

  static Set<IpPrefix> prefixes(List<Multiaddr> addresses, int ipv4PrefixBits) {
    return addresses.stream()
        .filter(address -> address.scope() == AddressScope.PUBLIC)
        .flatMap(address -> address.ip().stream())
        .map(
            ip -> IpPrefix.of(ip, ip instanceof Inet4Address ? ipv4PrefixBits : 2 * ipv4PrefixBits))
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
