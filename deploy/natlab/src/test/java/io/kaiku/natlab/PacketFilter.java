package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.natlab.HostLayout.Host;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Temporary nftables rules that drop or count packets. They act where a packet arrives, so its
 * sender gets no error. A host can have one filter at a time.
 */
final class PacketFilter implements AutoCloseable {
  private final List<Host> hosts;

  private PacketFilter(Map<Host, String> rules) {
    hosts = List.copyOf(rules.keySet());
    Lab.sh(
        rules.entrySet().stream()
            .map(
                each ->
                    "ip netns exec "
                        + each.getKey().namespace()
                        + " nft 'add table fault; add counter fault seen; add counter fault"
                        + " matched; add chain fault in { type filter hook input priority 0; };"
                        + " add rule fault in iifname eth0 counter name seen "
                        + each.getValue()
                        + "'")
            .collect(Collectors.joining("\n")));
  }

  /** Drops all packets between two groups of hosts. */
  static PacketFilter partition(List<Host> one, List<Host> other) {
    Map<Host, String> rules = new LinkedHashMap<>();
    one.forEach(host -> rules.put(host, from(other) + " counter name matched drop"));
    other.forEach(host -> rules.put(host, from(one) + " counter name matched drop"));
    return new PacketFilter(rules);
  }

  /** Drops the packets from the senders to the receivers, but not those in the other direction. */
  static PacketFilter oneWay(List<Host> senders, List<Host> receivers) {
    return onAll(receivers, from(senders) + " counter name matched drop");
  }

  /** Drops a random share of the packets that these hosts receive. */
  static PacketFilter loss(List<Host> hosts, int percent) {
    return onAll(hosts, "numgen random mod 100 < " + percent + " counter name matched drop");
  }

  /** Drops every n-th packet that a host receives, so that all runs have the same losses. */
  static PacketFilter periodicLoss(Host host, int n) {
    return onAll(List.of(host), "numgen inc mod " + n + " == 0 counter name matched drop");
  }

  /** Lets each receiver have a number of bytes from the senders, and drops their later packets. */
  static PacketFilter quota(List<Host> senders, List<Host> receivers, long bytes) {
    return onAll(
        receivers, from(senders) + " quota over " + bytes + " bytes counter name matched drop");
  }

  /** Counts the packets that these hosts receive from the senders; from any if there are none. */
  static PacketFilter meter(List<Host> hosts, List<Host> senders) {
    return onAll(hosts, (senders.isEmpty() ? "" : from(senders)) + " counter name matched");
  }

  /** Returns the bytes that the filter has dropped or counted at a host. */
  long matchedBytes(Host host) {
    return counter(host, "matched").path("bytes").asLong();
  }

  /** Returns the share of all received packets that the filter has dropped or counted. */
  double matchedShare() {
    return (double) packets("matched") / Math.max(1, packets("seen"));
  }

  @Override
  public void close() {
    hosts.forEach(host -> Lab.sh("ip netns exec " + host.namespace() + " nft delete table fault"));
  }

  private long packets(String name) {
    return hosts.stream().mapToLong(host -> counter(host, name).path("packets").asLong()).sum();
  }

  private static PacketFilter onAll(List<Host> hosts, String rule) {
    return new PacketFilter(hosts.stream().collect(Collectors.toMap(host -> host, host -> rule)));
  }

  private static String from(List<Host> senders) {
    return senders.stream()
        .map(Host::address)
        .collect(Collectors.joining(", ", "ip saddr { ", " }"));
  }

  private static JsonNode counter(Host host, String name) {
    return Lab.nftList(host.namespace(), "counter fault " + name).findPath("counter");
  }
}
