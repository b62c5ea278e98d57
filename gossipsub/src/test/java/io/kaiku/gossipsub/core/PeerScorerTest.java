package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.graft;
import static io.kaiku.gossipsub.core.TestRouter.ids;
import static io.kaiku.gossipsub.core.TestRouter.ihave;
import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.prune;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static io.kaiku.gossipsub.core.TestRouter.signedBy;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.PeerLink;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each term of the score, and its consequences. */
class PeerScorerTest {
  private static final String P3_ENABLED =
      "topic.score.mesh-deliveries { threshold = 5, decay = 1, activation = 3s }";

  private TestRouter router = TestRouter.with("", "");
  private int authors = 1_000;

  private Rpc newMessage(String topic) {
    return rpcOf(signedBy(++authors, topic, "news"));
  }

  private void sends(int peer, String topic, int count, ValidationResult result) {
    for (int i = 0; i < count; i++) {
      router.receiveAndValidate(peer, newMessage(topic), result);
    }
  }

  @Test
  void timeInMeshAndFirstDeliveriesAreCappedAndDecay() {
    router.withPeers("t", 1, 1);
    sends(1, "t", 70, ValidationResult.ACCEPT);
    assertThat(router.scoreOf(1).firstDeliveries()).isEqualTo(50);

    assertThat(router.heartbeats(10).scoreOf(1).total())
        .isCloseTo(50 * Math.pow(0.98, 10) + 0.01, within(1e-9));
    assertThat(router.heartbeats(1_000).scoreOf(1).total()).isEqualTo(0.5);
  }

  /**
   * Peer 1 delivers first, peer 2 within the window, peer 3 late, and peer 4 repeats one message.
   */
  @Test
  void aMeshDeliveryDeficitPrunesAPeerAndPersists() {
    router = TestRouter.with(P3_ENABLED, "").withPeers("t", 1, 4);
    for (int i = 0; i < 5; i++) {
      Rpc rpc = newMessage("t");
      router.receiveAndValidate(1, rpc, ValidationResult.ACCEPT).receive(2, rpc);
      for (int again = 0; i == 0 && again < 5; again++) {
        router.receive(4, rpc);
      }
      router.nowMs += 51;
      router.receive(3, rpc);
    }
    assertThat(router.heartbeats(2).gossipsub.meshOf("t")).hasSize(4);

    assertThat(router.heartbeats().gossipsub.meshOf("t")).containsExactly(peer(1), peer(2));
    assertThat(router.scoreOf(4).meshDeliveries()).isEqualTo(-16);
    assertThat(router.down(3).up(3).scoreOf(3).total()).isEqualTo(-25);
  }

  @Test
  void ihaveDoesNotCountAsAMeshDelivery() {
    router = TestRouter.with(P3_ENABLED, "").withKaikuPeers("t", "", 1, 1);

    assertThat(router.receive(1, ihave("t", ids(50))).heartbeats(4).gossipsub.meshOf("t"))
        .isEmpty();
  }

  @Test
  void penalisesForgeriesAndRepeatedRejectionsButNotIgnores() {
    router.withPeers("t", 1, 3);
    sends(1, "t", 100, ValidationResult.IGNORE);
    sends(2, "t", 13, ValidationResult.REJECT);
    sends(3, "t", 4, ValidationResult.FORGED);

    assertThat(router.scoreOf(1).total()).isZero();
    assertThat(router.scoreOf(2).total()).isEqualTo(-9);
    assertThat(router.receive(3, newMessage("t")).dropped(DropReason.GRAYLISTED)).isOne();
    assertThat(router.publish(1, "t", Bytes.EMPTY).messageRecipients()).containsExactly(1, 2);
    assertThat(router.heartbeats(300).gossipsub.meshOf("t")).as("forgiven").hasSize(3);
  }

  @Test
  void rewardsInManyTopicsDoNotOffsetPenaltiesInOne() {
    router.withPeers("t", 1, 1);
    for (int i = 0; i < 30; i++) {
      router.join("farm " + i);
      sends(1, "farm " + i, 50, ValidationResult.ACCEPT);
    }
    sends(1, "t", 2, ValidationResult.FORGED);

    assertThat(router.scoreOf(1).total()).isEqualTo(100 - 30 * 30);
  }

  @Test
  void retainsPenaltiesAfterADisconnect() {
    router.up(1);
    sends(1, "t", 1, ValidationResult.FORGED);

    assertThat(router.down(1).heartbeats(599).up(1).scoreOf(1).total()).isEqualTo(-100);
    assertThat(router.down(1).heartbeats(601).up(1).scoreOf(1).total()).isZero();
  }

  @Test
  void discardingTheCountersOfSomeTopicsKeepsThoseOfTheOthers() {
    router.up(1);
    for (int i = 0; i < 5; i++) {
      router.join("t" + i);
      sends(1, "t" + i, 1, i % 2 == 0 ? ValidationResult.ACCEPT : ValidationResult.FORGED);
    }
    assertThat(router.down(1).up(1).scoreOf(1).total()).isEqualTo(-2 * 100);

    for (int i = 0; i < 5; i++) {
      sends(1, "t" + i, 1, ValidationResult.ACCEPT);
    }
    sends(1, "t1", 1, ValidationResult.FORGED);
    assertThat(router.scoreOf(1).total()).isEqualTo(5 - 100 - 30 * 30);
  }

  @ParameterizedTest
  @CsvSource({
    "/ip4/45.1.1.1/tcp/#, -8000",
    "/ip6/2a00:1::#/tcp/1, -8000",
    "/ip4/45.1.1.#/tcp/1, 0",
    "/ip4/45.2.2.2/tcp/#, 0",
    "/ip4/10.0.0.1/tcp/#, 0",
    "/ip4/45.1.1.1/tcp/#/p2p-circuit, 0"
  })
  void fiftyPeersAtOneAddressAreGraylistedUnlessItIsAllowed(String address, double score) {
    router = TestRouter.with("score.colocation.allowed += \"45.2.2.0/24\"", "");
    for (int i = 1; i <= 50; i++) {
      router.handle(
          new In.PeerUp<>(
              peer(i),
              new PeerLink(
                  Direction.INBOUND,
                  "/meshsub/1.1.0",
                  false,
                  Multiaddr.of(address.replace("#", "" + i)))));
    }
    assertThat(router.scoreOf(1).total()).isEqualTo(score);

    IntStream.rangeClosed(11, 50).forEach(router::down);
    assertThat(router.scoreOf(1).total()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"9, -40", "10, -10"})
  void aGraftSoonAfterAPruneCountsTwice(int seconds, double score) {
    router = TestRouter.with("score.behaviour.threshold = 0", "").withPeers("t", 1, 1);

    assertThat(
            router
                .receive(1, prune("t", 60))
                .heartbeats(seconds)
                .receive(1, graft("t"))
                .scoreOf(1)
                .behaviour())
        .isEqualTo(score);
  }

  @Test
  void aRestartedPeerIsNotPenalisedForEachOfItsTopics() {
    router.up(1);
    for (int i = 0; i < 100; i++) {
      router.join("t" + i).receive(1, prune("t" + i, 60)).receive(1, graft("t" + i));
    }

    assertThat(router.scoreOf(1).total()).isZero();
  }

  @Test
  void ignoresGossipFromAPeerThatBreaksPromises() {
    router.withPeers("t", 1, 1);
    ids(20).forEach(id -> router.receive(1, ihave("t", List.of(id))).heartbeats());

    assertThat(router.scoreOf(1).behaviour()).isLessThan(-500);
    assertThat(router.receive(1, ihave("t", ids(30))).recipients()).isEmpty();
  }

  @Test
  void opportunisticGraftingAddsTwoPeersEachMinute() {
    router.withPeers("t", 1, 20).setAppScore(18, 5).setAppScore(19, 5).heartbeats(59);
    assertThat(router.gossipsub.meshOf("t")).hasSize(4);

    assertThat(router.heartbeats().gossipsub.meshOf("t")).hasSize(6).contains(peer(18), peer(19));
  }

  @Test
  void aSlowPeerLosesItsRewardsAndDoesNotCountTowardsD() {
    router.withPeers("t", 1, 20);
    sends(1, "t", 5, ValidationResult.ACCEPT);
    router.network.slow.add(peer(1));

    assertThat(router.heartbeats().scoreOf(1).total()).isZero();
    assertThat(router.gossipsub.meshOf("t")).hasSize(7);
  }

  @Test
  void peerExchangeExcludesPeersWithNegativeScores() {
    router.network.record = Bytes.utf8("record");
    IntStream.rangeClosed(1, 12).forEach(peer -> router.up(peer).receive(peer, graft("t")));
    Rpc prune = router.setAppScore(1, -1).up(13).receive(13, graft("t")).sentTo(13).getFirst();
    assertThat(prune.control().prune().getFirst().peers())
        .extracting(Rpc.PeerInfo::peerId)
        .hasSize(11)
        .doesNotContain(peer(1).bytes());
    assertThat(router.receive(2, prune).events(GossipsubEvent.PeersExchanged.class))
        .as("the mesh is not below D_low")
        .isEmpty();

    router = TestRouter.with("", "").withPeers("t", 1, 2).setAppScore(1, -1);
    assertThat(router.receive(1, prune).events(GossipsubEvent.PeersExchanged.class)).isEmpty();
    assertThat(router.receive(2, prune).events(GossipsubEvent.PeersExchanged.class)).hasSize(1);
  }

  @Test
  void dialsFourExchangedPeersPerNetworkAndMinute() {
    var budget = new PeerExchangeBudget(0);
    IntFunction<List<Multiaddr>> host =
        number -> List.of(Multiaddr.of("/ip4/45.1.1." + number + "/tcp/1"));

    assertThat(IntStream.range(1, 9).filter(i -> budget.tryDial(host.apply(i), 0))).hasSize(4);
    assertThat(budget.tryDial(host.apply(9), 60_000)).isTrue();
  }

  @Test
  void theGaterPrefersPeersWithValidMessagesDuringOverload() {
    router =
        TestRouter.with("topic { max-pending = 10, score.weight = 0 }", "").withPeers("t", 1, 2);
    sends(1, "t", 20, ValidationResult.REJECT);
    sends(2, "t", 20, ValidationResult.ACCEPT);
    int[] throttled = new int[3];
    for (int i = 0; i < 1_000; i++) {
      throttled[1 + i % 2] +=
          router.receive(1 + i % 2, newMessage("t")).dropped(DropReason.THROTTLED);
    }

    assertThat(throttled[1]).isGreaterThan(450);
    assertThat(throttled[2]).isZero();
    assertThat(RouterFootprint.of(router.gossipsub).pending()).isEqualTo(10);
    assertThat(
            router.heartbeats(60).receive(1, newMessage("t")).events(GossipsubEvent.Validate.class))
        .hasSize(1);
  }

  /** The last two cases model a clock that has gone back, and js-libp2p's random numbers. */
  @ParameterizedTest
  @CsvSource({"0, 1", "-1, 1", "1, 0", "-60000000000, 0", "-777777777777777777, 0"})
  void dropsOldSequenceNumbersEvenAfterARestart(long offset, int dropped) {
    long seqno = (1L << 60) + 50;
    router.up(1).receiveAndValidate(1, numbered(seqno), ValidationResult.ACCEPT).heartbeats(50);
    assertThat(router.receive(1, numbered(seqno - 2)).dropped(DropReason.REPLAYED))
        .as("overtaken")
        .isZero();
    var restarted = TestRouter.with("", "").up(1);
    router
        .gossipsub
        .retained()
        .seen()
        .marks()
        .forEach(restarted.gossipsub.retained().seen()::restore);

    assertThat(
            router
                .heartbeats(100)
                .receive(1, numbered(seqno + offset))
                .dropped(DropReason.REPLAYED))
        .isEqualTo(dropped);
    assertThat(restarted.receive(1, numbered(seqno + offset)).dropped(DropReason.REPLAYED))
        .isEqualTo(dropped);
  }

  private static Rpc numbered(long seqno) {
    return rpcOf(TestRouter.numbered(9, seqno));
  }
}
