package io.kaiku.discovery.mdns.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.typesafe.config.ConfigFactory;
import io.kaiku.discovery.mdns.core.MdnsAnnouncement;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.TransportFactory;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Runs real peers without seeds on this machine's LAN. */
class MdnsModuleTest {

  /** A unique name keeps other peers on the LAN out of the test. */
  private final String service = "_kaiku-" + Long.toHexString(System.nanoTime()) + "._udp.local";

  private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.load());
  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final List<PeerHandle> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.forEach(peer -> Wait.value(peer.stop()));
    kit.shutdownTestKit();
    Wait.value(netty.close());
  }

  private PeerHandle start(MdnsModule module) {
    var config =
        PeerConfig.parse(ConfigFactory.load())
            .withListen(List.of(Multiaddr.of("/ip4/0.0.0.0/tcp/0"), Multiaddr.of("/ip6/::/tcp/0")));
    var settings =
        new PeerSettings(
            Identity.generate(KeyType.ED25519, new SecureRandom()),
            config,
            (identity, network, keys) ->
                new TransportFactory.Transports(
                    List.of(netty.tcp(identity, network, keys)), netty.resolver()),
            List.of(module));
    var peer = Wait.value(PeerSupervisor.start(kit.system(), settings));
    peers.add(peer);
    assumeTrue(
        peer.self().listenAddresses().stream().anyMatch(MdnsAnnouncement::isAdvertisable),
        "mDNS needs a LAN address, and this machine has none");
    return peer;
  }

  @Test
  void peersDiscoverEachOtherWithoutASeed() {
    var module = new MdnsModule(new MdnsSettings(true, service));
    var other = new MdnsModule(new MdnsSettings(true, service));
    var otherService = new MdnsModule(new MdnsSettings(true, "_other" + service));
    var alice = start(module);
    var bob = start(other);
    start(otherService);

    Wait.untilAsserted(
        () -> {
          assertThat(alice.swarm().peer(bob.id())).isPresent();
          assertThat(module.peers()).containsExactly(bob.id());
          assertThat(other.peers()).containsExactly(alice.id());
        });
    assertThat(bob.self().listenAddresses()).containsAll(module.addresses(bob.id()));
    assertThat(otherService.peers()).isEmpty();

    var killed = alice.protocol(module).current();
    Adapter.toClassic(killed)
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());
    kit.createTestProbe().expectTerminated(killed);
    Wait.value(bob.stop());
    Wait.untilAsserted(
        () -> assertThat(module.peers()).as("bob announced his departure").isEmpty());
    var carol = start(new MdnsModule(new MdnsSettings(true, service)));
    Wait.untilAsserted(() -> assertThat(alice.swarm().peer(carol.id())).isPresent());
  }

  @Test
  void rejectsInvalidSettings() {
    var reference = ConfigFactory.load().getConfig("kaiku.mdns");
    assertThat(MdnsSettings.parse(reference).enabled()).isFalse();
    for (var invalid : List.of("", "_p2p._udp", "a b.local", "x".repeat(64) + ".local")) {
      assertThatThrownBy(() -> new MdnsSettings(true, invalid))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("kaiku.mdns.service");
    }
  }
}
