package io.kaiku.discovery.pex.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.TransportFactory;
import io.kaiku.node.protocol.PeerState;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Runs real peers over loopback TCP. They have no identify, so protocol support is found by
 * negotiation.
 */
class PeerExchangeModuleTest {

  private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.load());
  private final NettyTransports netty =
      NettyTransports.start(NettyConfig.defaults(), DnsConfig.defaults(), TransportObserver.NONE);
  private final List<Member> members = new ArrayList<>();

  private record Member(PeerHandle peer, PeerExchangeModule module) {
    PeerId id() {
      return peer.id();
    }

    Set<PeerId> connected() {
      return peer.swarm().peers().stream().map(PeerState::peer).collect(Collectors.toSet());
    }
  }

  @AfterEach
  void stop() {
    members.forEach(member -> Wait.value(member.peer().stop()));
    kit.shutdownTestKit();
    Wait.value(netty.close());
  }

  private Member start(int number, String name, String dataCentre) {
    var reference = PeerExchangeSettings.parse(ConfigFactory.load().getConfig("kaiku.peers"));
    var module = new PeerExchangeModule(reference.withDataCentre(dataCentre));
    var config =
        PeerConfig.parse(
            ConfigFactory.parseString(
                    "kaiku.node { identify-timeout = 1ms, network = \"" + name + "\" }")
                .withFallback(ConfigFactory.load()));
    var seed = Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array());
    var settings =
        new PeerSettings(
            Identity.ed25519(seed),
            config.withListen(List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/0"))),
            (identity, network, keys) ->
                new TransportFactory.Transports(
                    List.of(netty.tcp(identity, network, keys)), netty.resolver()),
            List.of(module));
    var member = new Member(Wait.value(PeerSupervisor.start(kit.system(), settings)), module);
    members.add(member);
    return member;
  }

  private static void connect(Member from, Member to) {
    var address = to.peer().self().listenAddresses().getFirst().withPeerId(to.id());
    Wait.value(from.peer().swarm().dial(address));
  }

  @Test
  void peerThatRestartsWithAnEarlierClockRenumbersItsRecord() throws MalformedException {
    var seed = start(1, "acme", "eu");
    var ahead = start(2, "acme", "eu");
    ahead.peer().tools().clock().catchUp(System.currentTimeMillis() + 3_600_000);
    ahead.peer().self().renumberAbove(0);
    long staleSeq = SignedRecord.seqOf(ahead.peer().self().signedRecord());
    connect(ahead, seed);
    Wait.untilAsserted(
        () -> assertThat(recordSeqs(seed)).singleElement().matches(seq -> seq >= staleSeq));
    Wait.value(ahead.peer().stop());

    var restarted = start(2, "acme", "us");
    connect(restarted, seed);

    Wait.untilAsserted(
        () -> {
          assertThat(seed.module().directory().dataCentre(restarted.id())).isEqualTo("us");
          assertThat(recordSeqs(seed)).singleElement().matches(seq -> seq > staleSeq);
        });
  }

  private static List<Long> recordSeqs(Member member) {
    return member.module().directory().snapshot().stream()
        .map(peer -> peer.record().seq())
        .toList();
  }

  @Test
  void peersFindEachOtherThroughOneSeedAndSurviveItsLoss() {
    var seed = start(1, "acme", "eu");
    var second = start(2, "acme", "us");
    var third = start(3, "acme", "ap");
    connect(second, seed);
    connect(third, seed);

    Wait.untilAsserted(() -> assertThat(second.connected()).contains(third.id()));
    Wait.untilAsserted(
        () -> {
          assertThat(second.module().directory().dataCentre(third.id())).isEqualTo("ap");
          assertThat(third.module().directory().dataCentre(second.id())).isEqualTo("us");
          assertThat(seed.module().directory().snapshot())
              .extracting(peer -> peer.metadata().dataCentre())
              .containsExactlyInAnyOrder("us", "ap");
        });
    Wait.untilAsserted(
        () ->
            assertThat(
                    Wait.value(
                            second
                                .peer()
                                .peerstore()
                                .ask((store, nowMs) -> store.info(third.id(), nowMs)))
                        .orElseThrow()
                        .labels()
                        .dataCentre())
                .isEqualTo("ap"));

    Wait.value(seed.peer().stop());
    Wait.untilAsserted(
        () -> {
          assertThat(second.connected()).containsExactly(third.id());
          assertThat(third.connected()).containsExactly(second.id());
        });
    var fourth = start(4, "acme", "");
    connect(fourth, third);
    Wait.untilAsserted(() -> assertThat(fourth.connected()).contains(second.id()));
  }

  /**
   * A seed without a network name accepts all peers, and each of them ignores entries of other
   * networks.
   */
  @Test
  void peersOfAnotherNetworkAreIgnored() {
    var seed = start(1, "", "eu");
    var other = start(2, "umbrella", "us");
    var first = start(3, "acme", "us");
    var second = start(4, "acme", "us");
    connect(other, seed);
    Wait.untilAsserted(
        () -> assertThat(seed.module().directory().metadata(other.id())).isPresent());
    connect(first, seed);
    connect(second, seed);

    Wait.untilAsserted(() -> assertThat(first.connected()).containsOnly(seed.id(), second.id()));
    assertThat(first.module().directory().metadata(other.id())).isEmpty();
    assertThat(other.connected()).containsExactly(seed.id());
  }

  @Test
  void killedActorIsReplacedAndLearnsNewPeers() {
    var seed = start(1, "acme", "eu");
    var second = start(2, "acme", "us");
    connect(second, seed);
    Wait.untilAsserted(() -> assertThat(seed.module().directory().snapshot()).hasSize(1));
    var killed = seed.peer().protocol(seed.module()).current();
    Adapter.toClassic(killed)
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());
    kit.createTestProbe().expectTerminated(killed);

    assertThat(seed.module().directory().dataCentre(second.id())).isEqualTo("us");
    assertThat(seed.connected()).containsExactly(second.id());
    var third = start(3, "acme", "ap");
    connect(third, seed);
    Wait.untilAsserted(
        () -> assertThat(seed.module().directory().dataCentre(third.id())).isEqualTo("ap"));
  }

  @Test
  void rejectsInvalidSettings() {
    var reference = ConfigFactory.load().getConfig("kaiku.peers");
    for (var invalid :
        List.of(
            "data-centre = \"a\\nb\"",
            "target-degree = 0",
            "max-known = 7",
            "timeout = 0s",
            "serve.max-per-peer = 0")) {
      var config = ConfigFactory.parseString(invalid).withFallback(reference);
      assertThatThrownBy(() -> PeerExchangeSettings.parse(config))
          .as(invalid)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("kaiku.peers");
    }
  }
}
