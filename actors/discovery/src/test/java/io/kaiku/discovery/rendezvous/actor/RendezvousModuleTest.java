package io.kaiku.discovery.rendezvous.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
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
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Runs real peers over loopback TCP. */
class RendezvousModuleTest {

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

  private PeerHandle start(String network, String rendezvous) {
    var settings =
        RendezvousSettings.parse(
            ConfigFactory.parseString(rendezvous)
                .withFallback(ConfigFactory.load().getConfig("kaiku.rendezvous")));
    var config =
        PeerConfig.parse(
            ConfigFactory.parseString("kaiku.node.network = \"" + network + "\"")
                .withFallback(ConfigFactory.load()));
    var peerSettings =
        new PeerSettings(
            Identity.generate(KeyType.ED25519, new SecureRandom()),
            config.withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0"))),
            (identity, networkName, keys) ->
                new TransportFactory.Transports(
                    List.of(netty.tcp(identity, networkName, keys)), netty.resolver()),
            List.of(new RendezvousModule(settings)));
    var peer = Wait.value(PeerSupervisor.start(kit.system(), peerSettings));
    peers.add(peer);
    return peer;
  }

  private void awaitConnected(PeerHandle one, PeerHandle other) {
    Wait.untilAsserted(() -> assertThat(one.swarm().peer(other.id())).isPresent());
  }

  @Test
  void peersOfOneNamespaceConnectThroughAPoint() {
    var point = start("", "serve.enabled = on");
    var address = point.self().listenAddresses().getFirst().withPeerId(point.id());
    var clientConfig = "points = [\"" + address + "\"]";
    var alice = start("acme", clientConfig);
    var carol = start("umbrella", clientConfig);
    awaitConnected(alice, point);
    awaitConnected(carol, point);
    var bob = start("acme", clientConfig);

    awaitConnected(alice, bob);
    assertThat(alice.self().protocols()).isEmpty();
    assertThat(carol.swarm().peers()).hasSize(1);

    Wait.value(alice.stop());
    var dora = start("acme", clientConfig);
    awaitConnected(dora, bob);
    List<Multiaddr> known =
        Wait.value(dora.peerstore().ask((store, nowMs) -> store.addresses(alice.id(), nowMs)));
    assertThat(known).as("addresses of a peer that has unregistered").isEmpty();
  }

  @Test
  void rejectsInvalidSettings() {
    var reference = ConfigFactory.load().getConfig("kaiku.rendezvous");
    assertThat(RendezvousSettings.parse(reference).isEnabled()).isFalse();
    for (var invalid :
        List.of(
            "points = [\"/ip4/127.0.0.1/tcp/1\"]",
            "points = [\"localhost:4001\"]",
            "namespace = " + "x".repeat(256),
            "timeout = 0s",
            "serve.max-registrations = 0",
            "serve.max-ttl = 1s")) {
      var config = ConfigFactory.parseString(invalid).withFallback(reference);
      assertThatThrownBy(() -> RendezvousSettings.parse(config))
          .as(invalid)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("kaiku.rendezvous");
    }
  }
}
