package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.natlab.HostLayout.Host;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The namespaces, firewalls and packet counters of a {@link SiteLayout}. Each site has a router, a
 * host for each of its nodes, and one for its services. A firewall drops packets without an error,
 * and a router does not forward its own site's packets to its public ports.
 *
 * <p>No two hosts have the same last octet. A packet to another site's private address can thus be
 * recognised even if the ranges overlap.
 */
final class SiteNetwork {
  static final int PORT = 4001;

  /** The lifetime of a recorded stray target. Its rest shows the time of the first packet. */
  private static final int TARGET_SECONDS = 86_400;

  /** The lab's number of the next site. */
  private static final AtomicInteger NEXT_NUMBER = new AtomicInteger(1);

  final SiteLayout layout;
  final List<String> sites;
  final List<Host> nodes = new ArrayList<>();

  private final List<Host> serviceHosts = new ArrayList<>();
  private final int firstNumber;

  /** Creates new sites. */
  SiteNetwork(SiteLayout layout, List<String> sites) {
    this.layout = layout;
    this.sites = sites;
    this.firstNumber = NEXT_NUMBER.getAndAdd(sites.size());
    for (String site : sites) {
      Lab.site(numberOf(site), "private");
      Lab.sh("ip -n " + routerOf(site) + " address flush lan");
      Lab.sh("ip -n " + routerOf(site) + " address add " + rangeOf(site) + ".1/24 dev lan");
      serviceHosts.add(addHost(site, "services", 0));
      for (int node = 1; node <= layout.nodesIn(site); node++) {
        nodes.add(addHost(site, "node-" + node, node));
      }
    }
    sites.forEach(this::configureRouter);
    hosts().forEach(this::countStrayPackets);
  }

  Host servicesIn(String site) {
    return serviceHosts.get(sites.indexOf(site));
  }

  List<Host> nodesIn(String site) {
    return nodes.stream().filter(node -> node.dataCentre().equals(site)).toList();
  }

  /** Returns the multiaddr at which the nodes of other sites dial a node. */
  String outerAddressOf(Host node) {
    return layout == SiteLayout.OPEN
        ? "/ip4/" + node.address() + "/tcp/" + PORT
        : "/ip4/" + publicAddressOf(node.dataCentre()) + "/tcp/" + forwardedPortOf(node);
  }

  /** Returns the public host and port of a node behind a firewall. */
  String outerHostOf(Host node) {
    return publicAddressOf(node.dataCentre()) + ":" + forwardedPortOf(node);
  }

  /** Returns the bytes of all IP packets that have entered a site directly from another. */
  long bytes(String from, String to) {
    return list(routerOf(to), "counter", "from_" + from).findPath("bytes").asLong();
  }

  /** Returns the bytes of all IP packets that have entered a site. */
  long bytesInto(String site) {
    return othersThan(site).stream().mapToLong(other -> bytes(other, site)).sum();
  }

  /** Returns the bytes of all IP packets that a host has sent. */
  long bytesSentBy(Host host) {
    return list(host.namespace(), "counter", "sent").findPath("bytes").asLong();
  }

  /** Describes the packets that each host has sent to private addresses of other sites. */
  List<String> strayPackets() {
    List<String> found = new ArrayList<>();
    for (Host host : hosts()) {
      long packets = list(host.namespace(), "counter", "stray").findValue("packets").asLong();
      if (packets > 0) {
        List<String> targets = new ArrayList<>();
        for (JsonNode target : list(host.namespace(), "set", "targets").findParents("expires")) {
          long age = TARGET_SECONDS - target.path("expires").asLong();
          targets.add(target.findPath("concat") + " from " + age + " s ago");
        }
        found.add(host.name() + " sent " + packets + " to " + targets);
      }
    }
    return found;
  }

  /** Starts or stops dropping all packets between two sites. */
  void setCut(String one, String other, boolean isCut) {
    String change = (isCut ? "add" : "delete") + " element sites cut { ";
    Lab.nft(routerOf(one), change + publicAddressOf(other) + " }");
    Lab.nft(routerOf(other), change + publicAddressOf(one) + " }");
  }

  /** Starts or stops dropping all packets of a host, so that it cannot reset a connection. */
  void setSilent(Host host, boolean isSilent) {
    Lab.nft(
        host.namespace(),
        isSilent
            ? "table silence { chain out { type filter hook output priority -1; policy drop; }; }"
            : "delete table silence");
  }

  /**
   * Limits what leaves a site, and sets the round trip between all sites. The tail-drop buffer
   * holds one round trip.
   */
  void shapeLink(String site, int megabits, int roundTripMs) {
    LongLinkCases.limitRate(routerOf(site), megabits, roundTripMs);
    Lab.sh("\"$LAB\" delay " + roundTripMs / 2);
  }

  List<String> othersThan(String site) {
    return sites.stream().filter(other -> !other.equals(site)).toList();
  }

  private List<Host> hosts() {
    return Stream.concat(nodes.stream(), serviceHosts.stream()).toList();
  }

  private Host addHost(String site, String role, int index) {
    int octet = 10 * (1 + sites.indexOf(site)) + index;
    Lab.sh("\"$LAB\" host " + numberOf(site) + " " + octet);
    String namespace = "host" + numberOf(site) + "-" + octet;
    // Otherwise the results would depend on the machine's congestion control.
    Lab.sh(
        "ip -n " + namespace + " route change default via " + rangeOf(site) + ".1 congctl cubic");
    return new Host(site + "-" + role, site, namespace, rangeOf(site) + "." + octet);
  }

  private void configureRouter(String site) {
    var rules = new StringBuilder();
    rules.append(
        """
        add table sites
        add set sites cut { type ipv4_addr; }
        add chain sites arriving { type filter hook prerouting priority mangle; }
        add rule sites arriving iifname wan ip saddr @cut drop
        """);
    for (String other : othersThan(site)) {
      String source = layout == SiteLayout.OPEN ? rangeOf(other) + ".0/24" : publicAddressOf(other);
      rules.append("add counter sites from_" + other + "\n");
      rules.append("add rule sites arriving iifname wan ip saddr " + source);
      rules.append(" counter name from_" + other + "\n");
    }
    Lab.nft(routerOf(site), rules + (layout == SiteLayout.OPEN ? "" : firewallOf(site)));
  }

  /** Invalid packets are dropped, because they would leave with their private source address. */
  private String firewallOf(String site) {
    var rules = new StringBuilder();
    rules.append(
        """
        add chain sites in { type nat hook prerouting priority dstnat; }
        add chain sites out { type nat hook postrouting priority srcnat; }
        add chain sites own { type filter hook input priority 0; policy drop; }
        add chain sites through { type filter hook forward priority 0; policy drop; }
        add rule sites out oifname wan masquerade
        add rule sites through iifname lan oifname lan accept
        add rule sites through ct state invalid drop
        add rule sites through ct state established accept
        add rule sites through ct status dnat accept
        """);
    if (layout == SiteLayout.INBOUND) {
      rules.append("add rule sites through iifname lan accept\n");
    }
    for (Host node : nodesIn(site)) {
      if (layout.forwardsPorts(site)) {
        rules.append("add rule sites in iifname wan tcp dport " + forwardedPortOf(node));
        rules.append(" dnat to " + node.address() + ":" + PORT + "\n");
      }
      for (String other : sites) {
        if (layout.canDial(site, other)) {
          rules.append("add rule sites through iifname lan ip saddr " + node.address());
          rules.append(" ip daddr " + publicAddressOf(other) + " accept\n");
        }
      }
    }
    return rules.toString();
  }

  /**
   * Counts at the sender, because a packet to an overlapping range never reaches the router. In the
   * open layout, the nodes have only private addresses, and may use them among themselves.
   */
  private void countStrayPackets(Host host) {
    boolean reachesNodes = layout == SiteLayout.OPEN && nodes.contains(host);
    String foreign =
        (reachesNodes ? serviceHosts : hosts())
            .stream()
                .filter(other -> !other.dataCentre().equals(host.dataCentre()))
                .map(Host::address)
                .collect(Collectors.joining(", "));
    Lab.nft(
        host.namespace(),
        """
        table sites {
          counter sent {}
          counter stray {}
          set targets { type ipv4_addr . inet_service; flags dynamic; timeout LIFETIMEs; }
          chain out {
            type filter hook output priority 0
            oifname eth0 counter name sent
            ip daddr { FOREIGN } counter name stray add @targets { ip daddr . th dport }
          }
        }
        """
            .replace("FOREIGN", foreign)
            .replace("LIFETIME", "" + TARGET_SECONDS));
  }

  private int forwardedPortOf(Host node) {
    return PORT + nodesIn(node.dataCentre()).indexOf(node);
  }

  private int numberOf(String site) {
    return firstNumber + sites.indexOf(site);
  }

  private String routerOf(String site) {
    return "router" + numberOf(site);
  }

  private String rangeOf(String site) {
    return "10." + (layout == SiteLayout.OVERLAPPING ? 0 : numberOf(site)) + ".0";
  }

  private String publicAddressOf(String site) {
    return "45." + numberOf(site) + ".1.2";
  }

  private static JsonNode list(String namespace, String type, String name) {
    return Lab.nftList(namespace, type + " sites " + name);
  }
}
