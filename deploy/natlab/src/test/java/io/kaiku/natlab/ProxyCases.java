package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.faults.Pause;
import io.kaiku.streams.Peer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Command;

/** Cases in which a peer may send packets only to its SOCKS5 proxy. */
final class ProxyCases {
  private static final String GO_BY_IP = "/ip4/45.3.0.2/tcp/4001/p2p/";

  private ProxyCases() {}

  @Command(
      name = "proxy",
      description =
          "A peer sends no packet past its proxy; needs the package microsocks and the go peer.")
  static final class Socks implements Runnable {
    private static final String URL = "socks5://lab:secret@45.2.0.2:1080";

    /** Addresses that ask for DNS, UDP, IPv6, a direct dial, or a dial into a private network. */
    private static final List<String> HOSTILE =
        List.of(
            "/dns4/tracker.example/tcp/4001",
            "/dns6/tracker.example/tcp/443/tls/ws",
            "/dnsaddr/tracker.example",
            "/dns/_kaiku._tcp.tracker.example",
            "/dns/tracker.onion/tcp/4001",
            "/ip4/45.0.0.2/tcp/4002",
            "/ip4/45.0.0.2/udp/4002/quic-v1",
            "/ip6/2a00:45::3/tcp/4001",
            "/ip4/127.0.0.1/tcp/1080",
            "/dns/intranet/tcp/80");

    @Override
    public void run() {
      isolateNames();
      String host = Lab.site(1, "public");
      var filter = new EgressFilter(host, "ip daddr 45.2.0.2 tcp dport 1080");
      PeerProcess proxy = startMicrosocks(Lab.site(2, "public"));
      PeerProcess peer = Lab.java(host, ProxyProcess.class, URL);
      String go = startGo().peerId();
      String goByName = "/dns4/go.example/tcp/4001/p2p/" + go;

      Lab.step(
          "go-libp2p is reached by a name that only the proxy knows, and sees only the proxy",
          () -> {
            JsonNode result = requirePong(visit(peer, goByName));
            Lab.require(result.path("observed").asText().startsWith("/ip4/45.2.0.2/"), "" + result);
            filter.requireNoLeak();
          });
      Lab.step(
          "kaiku doctor sends nothing past the proxy",
          () -> {
            Lab.kaiku(host, "doctor --json --proxy " + URL + " " + goByName).awaitSuccess();
            filter.requireNoLeak();
          });
      Lab.step(
          "nor does a peer that is given hostile addresses",
          () -> {
            dialHostileAddresses(peer);
            filter.requireNoLeak();
          });
      Lab.step(
          "nor a persona with KAIKU_PROXY that takes a call at its door",
          () -> {
            callProxiedPersona();
            filter.requireNoLeak();
          });
      Lab.step(
          "nor a peer whose proxy has died",
          () -> {
            proxy.kill();
            for (String address : List.of("go.example:4001", "45.3.0.2:4001")) {
              String error = visit(peer, address).path("error").asText();
              Lab.require(error.contains("45.2.0.2:1080 is unreachable"), "unexpected: " + error);
            }
            filter.requireNoLeak();
          });
      Lab.step(
          "without the proxy, the same rules count DNS queries and other packets",
          () -> {
            PeerProcess direct = Lab.java(host, ProxyProcess.class);
            direct.command(GO_BY_IP + go);
            Lab.require(visit(direct, goByName).has("error"), "the filter let a dial through");
            Lab.require(
                filter.dnsQueries() > 0 && filter.otherPackets() > 0, "nothing was counted");
          });
    }

    private static void callProxiedPersona() {
      String door = "--door " + Lab.tcp(4, Lab.relay(4));
      var unusedHost = Lab.site(5, "port-restricted");
      Path directory = Path.of("/run"); // The lab has its own.
      var callee = new CliPersona(directory, "Bob", 1);
      var caller = new CliPersona(directory, "Alice", 5);
      List.of(callee, caller).forEach(persona -> persona.create(door));
      List.of(callee.addContact(caller), caller.addContact(callee))
          .forEach(PeerProcess::awaitSuccess);
      PeerProcess offer =
          callee.start(
              "echo hello | KAIKU_PROXY=" + URL + " \"$@\"", "offer greeting --relayed " + door);
      var unused = offer.awaitLog("waiting for a call");
      caller.start("test \"$(\"$@\" < /dev/null)\" = hello", "call Bob greeting").awaitSuccess();
      offer.awaitSuccess();
    }

    /** Lets the peer meet a liar, and then redial it at the addresses that it has announced. */
    private static void dialHostileAddresses(PeerProcess peer) {
      PeerId liarId;
      try (Peer liar =
          Peer.builder()
              .listen("45.0.0.1:4001")
              .announce(HOSTILE.toArray(String[]::new))
              .startBlocking()) {
        liarId = liar.id();
        requirePong(visit(peer, "45.0.0.1:4001"));
      }
      String error = "";
      // The first attempts may still find the old connection.
      for (int i = 0; i < 20 && !error.contains(HOSTILE.getFirst()); i++) {
        error = visit(peer, liarId.toString()).path("error").asText();
      }
      for (String address : HOSTILE) {
        Lab.require(error.contains(address), address + " was not considered: " + error);
      }
    }

    private static PeerProcess startMicrosocks(String host) {
      PeerProcess proxy =
          PeerProcess.start(
              "microsocks",
              List.of("ip", "netns", "exec", host, "sh", "-ec"),
              """
              echo 45.3.0.2 go.example > /run/proxy-hosts
              mount --bind /run/proxy-hosts /etc/hosts
              exec microsocks -i 45.2.0.2 -p 1080 -u lab -P secret
              """);
      Lab.sh(
          "command -v microsocks; until ip netns exec "
              + host
              + " ss -Hltn | grep 1080; do sleep 0.1; done");
      return proxy;
    }
  }

  @Command(
      name = "tor",
      description =
          "Peers meet at an onion service of a private Tor network; needs the package tor and the"
              + " go peer.")
  static final class Tor implements Runnable {
    private static final Duration BOOTSTRAP_TIMEOUT = Duration.ofMinutes(3);

    @Override
    public void run() {
      isolateNames();
      String clientHost = Lab.site(1, "public");
      String serviceHost = Lab.site(2, "port-restricted");
      var clientFilter = new EgressFilter(clientHost, "ip daddr 45.0.0.1 tcp dport 9050");
      // The service's own tor runs on its host, and connects to the relays.
      var serviceFilter =
          new EgressFilter(
              serviceHost,
              "ip daddr 45.0.0.1 tcp dport 5001-5008",
              "oif lo tcp dport { 4001, 9050 }",
              "oif lo tcp sport { 4001, 9050 }");
      String onion =
          PeerProcess.startWrapped(List.of(), "natlab/tor-network", serviceHost)
              .await("the onion address", PeerProcess.is("onion"))
              .path("address")
              .asText();
      PeerProcess service =
          Lab.kaiku(
              serviceHost,
              "node --json --proxy socks5://127.0.0.1:9050 --listen 127.0.0.1:4001 --announce "
                  + onion);
      PeerProcess peer = Lab.java(clientHost, ProxyProcess.class, "socks5://45.0.0.1:9050");
      String go = startGo().peerId();

      Lab.step(
          "go-libp2p is reached through an exit, and sees only that",
          () -> {
            JsonNode result = visitOnceBootstrapped(peer, GO_BY_IP + go);
            Lab.require(result.path("observed").asText().startsWith("/ip4/45.0.0.1/"), "" + result);
          });
      Lab.step(
          "the onion service is reached, and announces only its onion address",
          () -> {
            JsonNode result = visitOnceBootstrapped(peer, service.address());
            Lab.require(result.path("addresses").asText().equals("[" + onion + "]"), "" + result);
          });
      Lab.step(
          "neither peer has sent a packet past Tor",
          () -> List.of(clientFilter, serviceFilter).forEach(EgressFilter::requireNoLeak));
    }

    /** Repeats a visit until the network has a consensus and the service's descriptor. */
    private static JsonNode visitOnceBootstrapped(PeerProcess peer, String address) {
      long endNanos = System.nanoTime() + BOOTSTRAP_TIMEOUT.toNanos();
      JsonNode result = visit(peer, address);
      while (result.has("error") && System.nanoTime() - endNanos < 0) {
        Pause.of(Duration.ofSeconds(2));
        result = visit(peer, address);
      }
      return requirePong(result);
    }
  }

  /** Makes every lookup in the lab, even that of a host's own name, a query to the lab's core. */
  private static void isolateNames() {
    Lab.sh(
        """
        echo 127.0.0.1 localhost > /run/hosts
        echo nameserver 45.0.0.1 > /run/resolv.conf
        mount --bind /run/hosts /etc/hosts
        mount --bind /run/resolv.conf /etc/resolv.conf
        """);
  }

  private static PeerProcess startGo() {
    return PeerProcess.startIn(
        Lab.site(3, "public"), "interop/peer", "go listen --listen /ip4/45.3.0.2/tcp/4001");
  }

  /** Has a {@link ProxyProcess} visit an address or a PeerId, and returns the result. */
  private static JsonNode visit(PeerProcess peer, String target) {
    return peer.request(target, PeerProcess.is(target));
  }

  private static JsonNode requirePong(JsonNode result) {
    Lab.require(result.path("pongs").asInt() == 1, "no pong: " + result);
    return result;
  }
}
