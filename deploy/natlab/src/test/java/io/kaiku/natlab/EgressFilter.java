package io.kaiku.natlab;

/** nftables rules that let a host send only to its proxy, and count and drop every other packet. */
final class EgressFilter {
  private final String host;

  /**
   * Installs the rules. Loopback is filtered too. The host gets an IPv6 route, because otherwise an
   * IPv6 dial would fail before it is counted.
   *
   * @param allowed the nftables expressions that match the permitted packets
   */
  EgressFilter(String host, String... allowed) {
    this.host = host;
    Lab.sh(
        """
        ip netns exec HOST nft 'table inet egress {
          counter allowed {}; counter dns {}; counter other {}
          chain out {
            type filter hook output priority 0
            icmpv6 type { nd-router-solicit, nd-neighbor-solicit, mld2-listener-report } accept
            ALLOWED counter name allowed accept
            meta l4proto { tcp, udp } th dport 53 counter name dns drop
            counter name other drop
          }
        }'
        ip -n HOST address add 2a00:45::2/64 dev eth0 nodad
        ip -n HOST -6 route add default dev eth0
        """
            .replace("HOST", host)
            .replace("ALLOWED", String.join(" counter name allowed accept; ", allowed)));
  }

  /** Returns the number of packets sent to port 53. */
  long dnsQueries() {
    return packets("dns");
  }

  /** Returns the number of dropped packets other than DNS queries. */
  long otherPackets() {
    return packets("other");
  }

  /** Fails the case unless the host has sent packets, and only permitted ones. */
  void requireNoLeak() {
    long dns = dnsQueries();
    long other = otherPackets();
    Lab.require(
        dns + other == 0, host + " sent " + dns + " DNS queries and " + other + " other packets");
    Lab.require(packets("allowed") > 0, host + " sent nothing to its proxy");
  }

  private long packets(String counter) {
    return Lab.nftList(host, "counter inet egress " + counter).findPath("packets").asLong(-1);
  }
}
