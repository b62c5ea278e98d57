package io.kaiku.discovery.rendezvous.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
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
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Whole peers on TCP over loopback. */
class RendezvousModuleTest {
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.load());
  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final List<PeerHandle> peers = new ArrayList<>();

  @AfterEach
  void stop() {
    peers.forEach(peer -> await(peer.stop()));
    kit.shutdownTestKit();
    await(netty.close());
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
    var parts =
        new PeerSettings(
            Identity.generate(KeyType.ED25519, new SecureRandom()),
            config.withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0"))),
            (identity, ofNetwork, keys) ->
                new TransportFactory.Transports(
                    List.of(netty.tcp(identity, ofNetwork, keys)), netty.resolver()),
            List.of(new RendezvousModule(settings)));
    var peer = await(PeerSupervisor.start(kit.system(), parts));
    peers.add(peer);
    return peer;
  }

  private static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
  }

  private void awaitConnected(PeerHandle one, PeerHandle other) {
    kit.createTestProbe()
        .awaitAssert(
            PATIENCE,
            () -> {
              assertThat(one.swarm().peer(other.id())).isPresent();
              return other;
            });
  }

  @Test
  void strangersMeetAtAPoint() {
    var point = start("", "serve.mode = on");
    var address = point.self().listenAddresses().getFirst().withPeerId(point.id());
    var meets = "points = [\"" + address + "\"]";
    var alice = start("acme", meets);
    var carol = start("umbrella", meets);
    awaitConnected(alice, point);
    awaitConnected(carol, point);
    var bob = start("acme", meets);

    awaitConnected(alice, bob);
    assertThat(alice.self().protocols()).isEmpty();
    assertThat(carol.swarm().peers()).hasSize(1);

    await(alice.stop());
    var dora = start("acme", meets);
    awaitConnected(dora, bob);
    List<Multiaddr> known =
        await(dora.peerstore().ask((store, nowMs) -> store.addresses(alice.id(), nowMs)));
    assertThat(known).as("of a peer that has said goodbye").isEmpty();
  }

  @Test
  void refusesSettingsThatCannotWork() {
    var reference = ConfigFactory.load().getConfig("kaiku.rendezvous");
    assertThat(RendezvousSettings.parse(reference).isEnabled()).isFalse();
    for (var wrong :
        List.of(
            "points = [\"/ip4/127.0.0.1/tcp/1\"]",
            "points = [\"localhost:4001\"]",
            "namespace = " + "x".repeat(256),
            "deadline = 0s",
            "serve.registrations = 0",
            "serve.max-ttl = 1s")) {
      var config = ConfigFactory.parseString(wrong).withFallback(reference);
      assertThatThrownBy(() -> RendezvousSettings.parse(config))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("kaiku.rendezvous");
    }
  }
}
