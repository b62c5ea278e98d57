package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.swarm.dial.DialPlan;
import io.kaiku.swarm.dial.DialPolicy;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Compares Kaiku's adaptive dial ranking with the fixed ranking of go-libp2p, in alternating dials
 * over real sockets.
 */
@Command(
    name = "dialing",
    description =
        "Compares adaptive dial ranking with go-libp2p's, and checks that LAN is preferred to WAN.")
public final class DialRankingCase implements Runnable {
  private static final List<String> PORTS = List.of("/tcp/4001", "/udp/4001/quic-v1");

  @Option(
      names = "--connects",
      description = "Connections per kind of site and policy (default: ${DEFAULT-VALUE}).")
  private int connects = 40;

  @Override
  public void run() {
    String host = Lab.site(1, "port-restricted");
    Lab.sh("\"$LAB\" neighbour 1");
    List<PeerProcess> sites =
        List.of(Lab.relay(2), Lab.relay(3), Lab.kaiku("neighbour1", "relay --json"));
    Lab.sh(
        """
        ip netns exec router3 nft 'add chain lab udp_ { type filter hook forward priority 0; meta l4proto udp drop; }'
        # The neighbour has a line of its own, too.
        ip link add line type veth peer name line netns neighbour1
        ip address add 45.4.0.1/24 dev line; ip link set line up
        ip -n neighbour1 address add 45.4.0.2/24 dev line; ip -n neighbour1 link set line up
        ip -n neighbour1 route replace default via 45.4.0.1
        """);
    PeerProcess dialer = Lab.java(host, DialRankingCase.class, "" + connects);
    compare(dialer, "warm-up", sites.get(0), "45.2.0.2");
    compare(dialer, "healthy", sites.get(0), "45.2.0.2");
    for (JsonNode bad :
        List.of(
            compare(dialer, "drops-udp", sites.get(1), "45.3.0.2"),
            compare(dialer, "stale", sites.get(0), "44.1.0.2 45.2.0.2 46.1.0.2"))) {
      Lab.require(
          2 * bad.at("/kaiku/wasted").asDouble() <= bad.at("/go/wasted").asDouble(),
          "adaptive ranking did not halve the wasted dials");
    }
    compare(dialer, "wan", sites.get(2), "45.4.0.2");
    JsonNode both = compare(dialer, "lan-and-wan", sites.get(2), "45.4.0.2 192.168.1.3");
    Lab.require(
        both.at("/kaiku/address").asText().contains("192.168.1.3"), "the LAN path is not used");
  }

  private static JsonNode compare(PeerProcess dialer, String name, PeerProcess site, String hosts) {
    JsonNode result =
        dialer.request(name + " " + site.peerId() + " " + hosts, PeerProcess.is(name));
    System.out.printf(
        Locale.ROOT,
        "%-12s connect and identify %3.0f -> %3.0f ms, wasted dials %.2f -> %.2f, last connected to"
            + " %s%n",
        name,
        result.at("/go/ms").asDouble(),
        result.at("/kaiku/ms").asDouble(),
        result.at("/go/wasted").asDouble(),
        result.at("/kaiku/wasted").asDouble(),
        result.at("/kaiku/address").asText());
    return result;
  }

  /**
   * Runs the dialer process. Each input line has the name of a comparison, a peer ID and that
   * peer's IP addresses.
   */
  public static void main(String[] arguments) {
    Lab.handleCommands(
        words -> {
          List<Multiaddr> addresses =
              Arrays.stream(words)
                  .skip(2)
                  .flatMap(ip -> PORTS.stream().map(port -> Multiaddr.of("/ip4/" + ip + port)))
                  .toList();
          PeerId other = Multiaddr.of("/p2p/" + words[1]).peerId().orElseThrow();
          MeasuredDialer go = new MeasuredDialer(DialPolicy.FIXED, addresses);
          MeasuredDialer kaiku = new MeasuredDialer(DialPolicy.DEFAULT, addresses);
          for (int i = Integer.parseInt(arguments[0]); i > 0; i--) {
            go.connect(other);
            kaiku.connect(other);
          }
          Lab.emit(words[0], Map.of("go", go.end(), "kaiku", kaiku.end()));
        });
  }

  /**
   * A fresh peer with one ranking policy. It knows the target's addresses only during a measured
   * dial.
   */
  private static final class MeasuredDialer implements DialPolicy {
    private final DialPolicy ranking;
    private final List<Multiaddr> addresses;
    private volatile @Nullable PeerId target;
    private final AtomicInteger wasted = new AtomicInteger();
    private final DoubleSummaryStatistics millis = new DoubleSummaryStatistics();
    private final Peer peer;
    private String lastAddress = "";

    MeasuredDialer(DialPolicy ranking, List<Multiaddr> addresses) {
      this.ranking = ranking;
      this.addresses = addresses;
      this.peer = Peer.builder().listen().dialPolicy(this).startBlocking();
    }

    @Override
    public List<Multiaddr> resolve(PeerId other, List<Multiaddr> known) {
      return other.equals(target) ? addresses : List.of();
    }

    @Override
    public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
      return ranking.rank(candidates);
    }

    /**
     * Counts each dial after the first as wasted. They are counted here because failed dials
     * produce no event.
     */
    @Override
    public boolean admits(Multiaddr next, List<Multiaddr> underWay) {
      wasted.incrementAndGet();
      return true;
    }

    void connect(PeerId other) {
      target = other;
      long startNanos = System.nanoTime();
      peer.connect(other).toCompletableFuture().join();
      millis.accept((System.nanoTime() - startNanos) / 1e6);
      target = null;
      lastAddress =
          peer.peers().toCompletableFuture().join().stream()
              .flatMap(one -> one.connections().stream())
              .findFirst()
              .orElseThrow()
              .address()
              .toString();
      peer.disconnect(other);
    }

    Map<String, ?> end() {
      peer.close();
      return Map.of(
          "ms",
          millis.getAverage(),
          "wasted",
          wasted.doubleValue() / millis.getCount(),
          "address",
          lastAddress);
    }
  }
}
