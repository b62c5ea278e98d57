package io.kaiku.natlab;

import io.kaiku.lab.faults.WorkerHandle;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Cases against software other than libp2p: coturn as a STUN server and miniupnpd as a router. */
final class ThirdPartyCases {
  private ThirdPartyCases() {}

  @Command(
      name = "stun",
      description = "`kaiku doctor` classifies each type of NAT; needs the package coturn.")
  static final class Stun implements Runnable {
    private static final Map<String, String> FINDINGS =
        Map.of(
            "public", "open host at .*, hairpin.*",
            "firewall", "firewall at .*",
            "full-cone", "full cone NAT at .*",
            "restricted", "restricted cone NAT at .*",
            "port-restricted",
                "port-restricted cone NAT at .* keeps ports, no hairpin.* outlives 2 s .* gone"
                    + " after 4 s.*",
            "other-port", "port-restricted cone NAT at .* changes ports.*",
            "address-dependent", "symmetric NAT at .*",
            "sequential", "sequential symmetric NAT at .*",
            "random", "symmetric NAT at .*",
            "no-udp", "no STUN server responded.*");

    @Option(
        names = "--behind",
        split = ",",
        paramLabel = "KIND",
        description = "NAT types to test (default: all).")
    private List<String> kinds = FINDINGS.keySet().stream().sorted().toList();

    @Override
    public void run() {
      Lab.sh(
          "turnserver -n --daemon --stun-only --no-cli --no-tls --no-dtls --no-tcp -L 45.0.0.1 -L"
              + " 45.0.0.2 --log-file /run/turn.log --pidfile /run/turn.pid --db /run/turn.db");
      for (int site = 1; site <= kinds.size(); site++) {
        String kind = kinds.get(site - 1);
        String host = Lab.site(site, kind);
        boolean shortTimeout = kind.equals("port-restricted");
        if (shortTimeout) {
          Lab.sh(
              "echo 3 | ip netns exec router"
                  + site
                  + " tee /proc/sys/net/netfilter/nf_conntrack_udp_timeout");
        }
        String finding =
            Lab.kaiku(
                    host, "doctor --json --stun 45.0.0.1 --lifetime " + (shortTimeout ? "4" : "0"))
                .await("a diagnosis", event -> event.path("check").asText().equals("stun"))
                .path("finding")
                .asText();
        System.out.printf(Locale.ROOT, "%-18s %s%n", kind, finding);
        Lab.require(finding.matches(FINDINGS.get(kind)), "expected " + FINDINGS.get(kind));
      }
    }
  }

  @Command(
      name = "mapping",
      description =
          "Ports are mapped by PCP, NAT-PMP and UPnP; needs the package miniupnpd-nftables.")
  static final class Mapping extends FaultCase {
    private static final String SETTINGS =
        "kaiku.reach.port-mapping = on, kaiku.node.listen = [\"/ip4/0.0.0.0/tcp/4001\","
            + " \"/ip4/0.0.0.0/udp/4001/quic-v1\"]";

    /**
     * The port mapping protocols under test. Each has its own site, numbered from 2, whose router
     * drops the packets that match the corresponding rule in {@code DROPPED}. That blocks the
     * protocols that Kaiku would otherwise use instead.
     */
    private static final List<String> PROTOCOLS = List.of("PCP", "NAT-PMP", "UPnP");

    private static final List<String> DROPPED =
        List.of("udp dport 1900", "udp dport 5351 @th,64,8 2", "udp dport 5351");

    @Option(
        names = "--no-restart",
        description = "Skip the restart of the routers, which takes 30 s.")
    private boolean noRestart;

    @Override
    public Integer call() throws IOException {
      return runOnce(this::run);
    }

    private void run(LabCluster<String> cluster) {
      String seed = Lab.tcp(1, Lab.relay(1));
      List<Integer> sites = List.of(2, 3, 4);
      sites.forEach(
          site -> EventBusCases.start(cluster, "dc" + site, router(site), SETTINGS, seed));
      for (int site : sites) {
        Lab.step(
            "reached over TCP and QUIC by " + PROTOCOLS.get(site - 2),
            () -> mapped(cluster, site, 2));
      }
      if (!noRestart) {
        sites.forEach(Mapping::restart);
        Lab.step(
            "again after the routers have restarted with other addresses",
            () -> sites.forEach(site -> mapped(cluster, site, 9)));
      }
      Lab.step(
          "no mapping is left after a stop",
          () ->
              sites.forEach(
                  site -> {
                    cluster.stop("dc" + site);
                    Lab.sh(
                        "! ip netns exec router"
                            + site
                            + " nft list table inet filter | grep dnat");
                  }));
    }

    private static void mapped(LabCluster<String> cluster, int site, int host) {
      WorkerHandle service = cluster.on("dc" + site);
      cluster.await(
          "both ports of " + service.name + " are mapped and reached",
          () ->
              service.text("mapping").equals("by " + PROTOCOLS.get(site - 2))
                  && service.text("addresses").contains("/45." + site + ".0." + host + "/udp/4001")
                  && service.get("reached") == 2);
    }

    private static void restart(int site) {
      Lab.sh(
          """
          kill -9 $(cat /run/upnp#.pid); rm /run/upnp#.pid
          "$LAB" renumber #
          """
              .replace("#", "" + site));
      var unused = router(site);
    }

    /**
     * Creates a site with miniupnpd and returns its host. The NAT is symmetric, so that only mapped
     * ports are reachable.
     */
    private static String router(int site) {
      String host = Lab.site(site, "random");
      Lab.sh(
          """
          ip netns exec router# nft 'table inet filter {
            chain miniupnpd {}; chain prerouting_miniupnpd {}; chain postrouting_miniupnpd {}
            chain prerouting { type nat hook prerouting priority -100; jump prerouting_miniupnpd; }
            chain input { type filter hook input priority 0; DROPPED drop; }; }'
          printf '%s\\n' ext_ifname=wan listening_ip=lan enable_natpmp=yes enable_upnp=yes secure_mode=yes \\
            uuid=00000000-0000-0000-0000-00000000000# > /run/upnp#.conf
          ip netns exec router# miniupnpd -f /run/upnp#.conf -P /run/upnp#.pid
          """
              .replace("#", "" + site)
              .replace("DROPPED", DROPPED.get(site - 2)));
      return host;
    }
  }
}
