package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.node.PeerConfig;
import io.kaiku.streams.internal.ProxySettings;
import io.kaiku.streams.internal.ReloadableSettings;
import io.kaiku.streams.testing.FixedPorts;
import io.kaiku.streams.testing.Socks5Server;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Peers behind a SOCKS5 proxy. They share their event loops with peers that have none. */
class ProxyTest {
  private static final String ONION = "vww6ybal4bd7szmgncyruucpgfkqahzddi37ktceo3ah7ngmcopnpyyd";
  private static final String GARLIC = "566niximlxdzpanmn4qouucvua3k7neniwss47li5r6ugoertzuq";
  private static final String HIDDEN = "/onion3/" + ONION + ":4001";
  private static final String HIDDEN_TARGET = ONION + ".onion:4001";

  @AutoClose("shutdownTestKit")
  private static final ActorTestKit KIT = ActorTestKit.create();

  private final Socks5Server proxy = new Socks5Server();
  private final List<Peer> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.stream().map(Peer::stop).toList().forEach(Wait::value);
    proxy.close();
  }

  @Test
  void everyKindOfHostIsPassedToTheProxyUnresolved() {
    int port = FixedPorts.reserved();
    Peer bob =
        start(Peer.builder().listen("127.0.0.1:" + port, "/ip4/127.0.0.1/tcp/" + port + "/ws"));
    Peer alice = start(proxied());
    Map<String, String> targets =
        Map.of(
            "/ip4/127.0.0.1/tcp/" + port,
            "[127.0.0.1]:" + port,
            "/ip6/::1/tcp/" + port,
            "[0:0:0:0:0:0:0:1]:" + port,
            "/dns4/localhost/tcp/" + port,
            "localhost:" + port,
            "/dns/localhost/tcp/" + port + "/ws",
            "localhost:" + port,
            "/dns/" + ONION + ".onion/tcp/80",
            ONION + ".onion:80",
            HIDDEN,
            HIDDEN_TARGET,
            "/garlic32/" + GARLIC,
            GARLIC + ".b32.i2p:80",
            "/garlic32/" + GARLIC + "/tcp/4001",
            GARLIC + ".b32.i2p:4001");

    targets.forEach(
        (address, target) -> {
          proxy.route(target, port);
          assertThat(Wait.value(alice.connect(address))).isEqualTo(bob.id());
        });

    assertThat(proxy.targets()).containsExactlyInAnyOrderElementsOf(targets.values());
    assertThat(Wait.value(bob.identify(alice.id())).addresses()).isEmpty();
  }

  @Test
  void aNetworkKeyWorksThroughTheProxy(@TempDir Path directory) {
    Path key = directory.resolve("network.key");
    Keys.createNetworkKey(key);
    Peer bob = behindOnion(Peer.builder().networkKeyFile(key));
    Peer alice = start(proxied().networkKeyFile(key).seeds(HIDDEN));

    assertThat(Wait.value(alice.seeded())).isEqualTo(bob.id());
  }

  @Test
  void eachPeerHasCredentialsOfItsOwn() {
    Peer alice = start(proxied());
    for (Peer dialer : List.of(alice, alice, start(proxied()))) {
      assertFails(dialer.connect(HIDDEN), "reports: host unreachable");
    }

    List<String> seen = proxy.credentials();
    assertThat(seen.get(0)).isEqualTo(seen.get(1)).isNotEqualTo(seen.get(2));
  }

  @Test
  void aPasswordReachesOnlyTheProxy() {
    Peer alice = start(proxied().proxy(proxy.url().replace("//", "//me:se%22cret@")));

    assertThatThrownBy(() -> Wait.value(alice.connect(HIDDEN)))
        .hasMessageContaining(proxy.url())
        .hasMessageNotContaining("cret");
    assertThat(proxy.credentials()).containsExactly("me:se\"cret");
    assertThat(alice.settings().toString())
        .contains("socks5://***@127.0.0.1")
        .doesNotContain("cret");
  }

  @Test
  void nothingIsDialedDirectlyWhenTheProxyDies() {
    Peer bob =
        start(Peer.builder().listen("127.0.0.1:0", "/ip4/127.0.0.1/udp/0/quic-v1", "/memory/0"));
    proxy.route("[127.0.0.1]:" + port(bob), port(bob));
    Peer alice = start(proxied());
    Wait.value(alice.connect(bob.addresses().getFirst()));

    proxy.close();
    Wait.until("the connection has closed", () -> links(alice).isEmpty());

    assertFails(
        alice.connect(bob.addresses().get(0).withoutPeerId()), proxy.url() + " is unreachable");
    assertFails(alice.connect(bob.addresses().get(1).withoutPeerId()), "a proxy carries only TCP");
    assertFails(alice.connect(bob.addresses().get(2).withoutPeerId()), "a proxy carries only TCP");
    assertFails(alice.connect("/dnsaddr/localhost"), "cannot look up dnsaddr");
  }

  @Test
  void aRemotePeerCannotSendTheProxyIntoItsOwnNetwork() {
    Peer bob = behindOnion(Peer.builder());
    Peer alice = start(proxied());
    Wait.value(alice.connect(HIDDEN));
    Wait.until(
        "bob's address is known",
        () -> Wait.value(alice.peers()).getFirst().addresses().size() == 2);

    bob.close();
    Wait.until("the connection has closed", () -> links(alice).isEmpty());

    assertFails(alice.connect(bob.id()), "leads into the proxy's own network");
    assertThat(proxy.targets()).containsOnly(HIDDEN_TARGET);
  }

  @Test
  void anOnionServiceAnnouncesNothingElseAndItsCallersAreNotLocal() {
    int port = FixedPorts.reserved();
    Peer bob = start(proxied().listen("127.0.0.1:" + port).announce(HIDDEN));
    proxy.route(HIDDEN_TARGET, port);
    Peer alice = start(proxied());

    Wait.value(alice.connect(bob.addresses().getFirst()));

    Identification identification = Wait.value(alice.identify(bob.id()));
    Multiaddr anonymous = Multiaddr.of("/dns/anonymous.invalid/tcp/0");
    assertThat(identification.addresses()).containsExactly(Multiaddr.of(HIDDEN));
    assertThat(identification.observed().address()).contains(anonymous);
    assertThat(identification.protocols()).noneMatch(id -> id.matches(".*(autonat|dcutr).*"));
    assertThat(links(bob)).extracting(RemotePeer.Link::address).containsExactly(anonymous);
  }

  @Test
  void aPeerIsReachedThroughARelayBehindAnOnionService() {
    int port = FixedPorts.reserved();
    Peer relay = start(proxied().listen("127.0.0.1:" + port).announce(HIDDEN).relay(true));
    proxy.route(HIDDEN_TARGET, port);
    Peer bob = start(proxied().relays(relay.addresses().getFirst().toString()));
    Wait.until("bob has a reservation", () -> !bob.addresses().isEmpty());
    Peer alice = start(proxied());

    Wait.value(alice.connect(bob.addresses().getFirst()));

    assertThat(bob.addresses()).singleElement().asString().startsWith(HIDDEN);
    assertThat(Wait.value(alice.ping(bob.id(), 1, Duration.ZERO, each -> {})).answered())
        .isEqualTo(1);
  }

  @Test
  void aProxyThatRejectsNoiseGetsTls() {
    Peer bob = behindOnion(Peer.builder());
    proxy.forge(Map.of("/noise", "na"));

    assertThat(Wait.value(start(proxied()).connect(HIDDEN))).isEqualTo(bob.id());
    assertThat(proxy.proposals()).containsExactly("/noise", "/tls/1.0.0");
  }

  @ParameterizedTest
  @CsvSource({"na, supports none of the security protocols", "/plaintext/2.0.0, plaintext"})
  void aProxyThatRejectsBothOrOffersPlaintextGetsNothing(String response, String problem) {
    Peer bob = behindOnion(Peer.builder());
    proxy.forge(Map.of("/noise", response, "/tls/1.0.0", response));

    assertFails(start(proxied()).connect(HIDDEN), problem);
    assertThat(proxy.proposals()).isNotEmpty().isSubsetOf("/noise", "/tls/1.0.0");
    assertThat(links(bob)).isEmpty();
  }

  @Test
  void aProxyCannotSubstituteAnotherPeer() {
    Peer mallory = behindOnion(Peer.builder());
    Peer bob = start(proxied());

    assertFails(start(proxied()).connect(HIDDEN + "/p2p/" + bob.id()), mallory.id() + " answered");
  }

  @Test
  void anOnionAddressNeedsAProxy() {
    Peer alice = start(Peer.builder().listen());

    assertFails(alice.connect(HIDDEN), "only through a proxy");
    assertFails(alice.connect(HIDDEN_TARGET), "only through a proxy");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          mdns.enabled = on                                | mdns.enabled
          reach.port-mapping = on                          | reach.port-mapping
          reach.stun-servers = ["127.0.0.1"]               | reach.stun-servers
          reach.hole-punching.enabled = on                 | reach.hole-punching.enabled
          autonat.client.enabled = on                      | autonat.client.enabled
          autonat.serve.enabled = on                       | autonat.serve.enabled
          netty.dns.servers = ["127.0.0.1"]                | netty.dns.servers
          swarm.gater.allow-networks = ["10.0.0.0/8"]      | swarm.gater.allow-networks
          swarm.gater.deny-networks = ["10.0.0.0/8"]       | swarm.gater.deny-networks
          node.listen = ["/ip4/0.0.0.0/tcp/0"]             | node.listen
          node.listen = ["/ip4/127.0.0.1/udp/0/quic-v1"]   | node.listen
          node.listen = ["/ip4/127.0.0.1/tcp/0"]           | node.announce
          node.announce = ["/ip4/127.0.0.1/tcp/1"]         | node.announce
          proxy.url = "http://127.0.0.1:1"                 | proxy.url
          """)
  void contrarySettingsAreRejected(String setting, String key) {
    // The settings are only resolved, so that a fault here cannot start mDNS or port mapping.
    Config given = ConfigFactory.parseString("proxy.url = \"" + proxy.url() + "\"\n" + setting);

    assertThatThrownBy(
            () -> {
              Config all = new ReloadableSettings(List.of(given.atKey("kaiku"))).initial();
              ProxySettings.checkAddresses(all, PeerConfig.parse(all), List.of());
            })
        .isInstanceOfSatisfying(
            KaikuException.Misconfigured.class,
            e -> assertThat(e.setting()).isEqualTo("kaiku." + key));
  }

  @Test
  void seedsAndRelaysThatNeedUdpFailTheStart() {
    assertThatThrownBy(() -> start(proxied().uplink("/ip4/127.0.0.1/udp/1/quic-v1")))
        .hasMessageContainingAll("kaiku.uplink.relays", "needs UDP or a DNS query");

    for (String seed : List.of("/dnsaddr/" + ONION + ".onion", "_kaiku._tcp." + ONION + ".onion")) {
      assertThatThrownBy(() -> start(proxied().seeds(seed)))
          .hasMessageContaining("needs UDP or a DNS query");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"proxy", "kaiku.proxy", "kaiku.node.proxy", "kaiku.proxy.uri"})
  void aMisplacedUrlFailsTheStart(String key) {
    assertThatThrownBy(
            () -> start(Peer.builder().listen().config(key + " = \"" + proxy.url() + "\"")))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("proxy");
  }

  @Test
  void aProxyChangesOnlyDefaults() {
    assertThat(start(proxied()).settings())
        .containsEntry("kaiku.swarm.dial.attempt-timeout", "\"60s\"")
        .containsEntry("kaiku.node.listen", "[]");
    assertThat(start(proxied().config("swarm.dial.timeout = 20s")).settings())
        .containsEntry("kaiku.swarm.dial.attempt-timeout", "\"20s\"");
  }

  private PeerBuilder proxied() {
    return Peer.builder().proxy(proxy.url());
  }

  /** Starts an ordinary peer, to which the proxy forwards the onion address. */
  private Peer behindOnion(PeerBuilder builder) {
    Peer peer = start(builder.listen("127.0.0.1:0"));
    proxy.route(HIDDEN_TARGET, port(peer));
    return peer;
  }

  private Peer start(PeerBuilder builder) {
    Peer peer =
        builder.open().system(KIT.system()).config("netty.timeouts.connect = 60s").startBlocking();
    peers.add(peer);
    return peer;
  }

  private static int port(Peer peer) {
    return peer.addresses().getFirst().port(Protocol.TCP).orElseThrow();
  }

  private static List<RemotePeer.Link> links(Peer peer) {
    return Wait.value(peer.peers()).stream()
        .flatMap(known -> known.connections().stream())
        .toList();
  }

  private static void assertFails(CompletionStage<?> dial, String problem) {
    assertThatThrownBy(() -> Wait.value(dial))
        .cause()
        .isInstanceOf(KaikuException.Unreachable.class)
        .hasMessageContaining(problem);
  }
}
