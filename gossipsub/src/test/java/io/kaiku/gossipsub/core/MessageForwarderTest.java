package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.graft;
import static io.kaiku.gossipsub.core.TestRouter.ids;
import static io.kaiku.gossipsub.core.TestRouter.ihave;
import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static io.kaiku.gossipsub.core.TestRouter.signedBy;
import static io.kaiku.gossipsub.core.TestRouter.sub;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Extension.PushMode;
import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.Direction;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests which peers receive a full message and which only an IHAVE. The short id of each test peer
 * equals its number.
 */
class MessageForwarderTest {
  private static final GossipMessage SMALL = signedBy(98, "t", "x".repeat(1_023));
  private static final GossipMessage LARGE = signedBy(99, "t", "x".repeat(1_024));

  private TestRouter router = TestRouter.with("", "");

  private static List<Bytes> idOf(GossipMessage message) {
    return List.of(message.id(MessageIdFunction.ORIGIN));
  }

  private static Rpc served(GossipMessage message, Integer... marks) {
    return Rpc.ofMessage(message, Bytes.EMPTY, Priority.FORWARD, Served.EMPTY.plus(List.of(marks)));
  }

  private static Rpc rpcWith(Extension one) {
    return Rpc.ofExtensions(Priority.CONTROL, List.of(one));
  }

  private List<Integer> feedRecipients(PushMode push) {
    return router.recipientsOf(rpcWith(new Extension.Feed("t", push))::equals);
  }

  @Test
  void sendsIDontWantToVersion12PeersBeforeValidation() {
    for (int i = 1; i <= 3; i++) {
      router.up(i, Direction.INBOUND, "/meshsub/1." + i + ".0").receive(i, sub("t"));
    }

    assertThat(router.receive(3, rpcOf(SMALL)).recipients()).isEmpty();
    assertThat(router.receive(3, rpcOf(LARGE)).controlRecipients(Rpc.Control::idontwant))
        .containsExactly(2);
  }

  @Test
  void idontwantSuppressesOrCancelsAMessage() {
    router
        .withPeers("t", 1, 4)
        .receive(4, Rpc.idontwant(idOf(LARGE)))
        .heartbeats(4)
        .receive(2, Rpc.idontwant(idOf(LARGE)));

    assertThat(
            router.receiveAndValidate(1, rpcOf(LARGE), ValidationResult.ACCEPT).messageRecipients())
        .containsExactly(3, 4);
    assertThat(
            router
                .receive(3, Rpc.idontwant(idOf(LARGE)))
                .events(GossipsubEvent.IDontWantReceived.class))
        .hasSize(1);
    assertThat(router.receive(1, Rpc.idontwant(ids(5_000))).dropped(DropReason.IDONTWANT_FLOOD))
        .isEqualTo(4_000);
  }

  @Test
  void servedAndChokingKaikuPeersGetOnlyIHave() {
    router
        .withKaikuPeers("t", "", 1, 4)
        .up(5)
        .receive(5, graft("t"))
        .receive(3, rpcWith(new Extension.Feed("t", PushMode.NONE)));

    assertThat(
            router
                .receiveAndValidate(1, served(SMALL, 1, 2, 5), ValidationResult.ACCEPT)
                .messageRecipients())
        .containsExactly(4, 5);
    assertThat(router.sentTo(5)).containsExactly(rpcOf(SMALL));
    assertThat(router.repairTick().controlRecipients(Rpc.Control::ihave)).containsExactly(2, 3);
  }

  @Test
  void anUnsignedMessageNamesItsPublisherOnlyWithFloodPublishing() {
    for (boolean flood : List.of(true, false)) {
      router =
          TestRouter.with(
              "topic.signature-policy = strict-no-sign, gossip.flood-publish = " + flood, "");
      router.withKaikuPeers("t", "", 1, 2).publish(1, "t", Bytes.utf8("x"));

      assertThat(router.sentTo(1))
          .singleElement()
          .matches(rpc -> rpc.served().marks().isEmpty() != flood);
    }
  }

  @Test
  void twoPeersPushLargeMessagesAndARepairingPeerReplacesOne() {
    router
        .withKaikuPeers("t", "", 1, 4)
        .receiveAndValidate(1, rpcOf(LARGE), ValidationResult.ACCEPT);
    assertThat(feedRecipients(PushMode.NONE)).hasSize(2);
    int choked = feedRecipients(PushMode.NONE).getFirst();

    assertThat(
            router
                .heartbeats()
                .receive(choked, ihave("t", idOf(SMALL)))
                .controlRecipients(Rpc.Control::iwant))
        .isEmpty();
    assertThat(router.repairTick().repairTick().controlRecipients(Rpc.Control::iwant))
        .containsExactly(choked);
    router.receiveAndValidate(choked, rpcOf(SMALL), ValidationResult.ACCEPT);
    assertThat(feedRecipients(PushMode.USUAL)).containsExactly(choked);
    assertThat(feedRecipients(PushMode.NONE)).hasSize(1);

    router.down(choked);
    assertThat(feedRecipients(PushMode.USUAL)).hasSize(1);
  }

  @Test
  void unansweredIWantsAreSentToMorePeers() {
    router.withPeers("t", 1, 20).setAppScore(20, 1);
    IntStream.rangeClosed(1, 20).forEach(peer -> router.receive(peer, ihave("t", ids(1))));

    assertThat(router.repairTick().controlRecipients(Rpc.Control::iwant)).isEmpty();
    assertThat(router.repairTick().controlRecipients(Rpc.Control::iwant)).hasSize(2).contains(20);
    assertThat(router.repairTick().repairTick().controlRecipients(Rpc.Control::iwant)).hasSize(4);
  }

  @Test
  void eachOtherDataCentreGetsOneCopyByItsNearestPeerThatKeepsUp() {
    router =
        TestRouter.with("", "eu")
            .withKaikuPeers("t", "eu", 1, 4)
            .withKaikuPeers("t", "us", 5, 7)
            .withKaikuPeers("t", "", 8, 8)
            .withPeers("t", 9, 9);
    router.network.roundTripsMs.putAll(Map.of(peer(5), 90L, peer(6), 80L, peer(7), 85L));

    assertThat(router.publish(1, "t", Bytes.EMPTY).messageRecipients())
        .containsExactly(1, 2, 3, 4, 6, 8, 9);
    assertThat(router.repairTick().controlRecipients(Rpc.Control::ihave)).containsExactly(5, 7);
    router.network.roundTripsMs.put(peer(7), 70L);
    assertThat(router.heartbeats().publish(2, "t", Bytes.EMPTY).messageRecipients())
        .contains(6)
        .doesNotContain(5, 7);
    router.network.slow.add(peer(6));
    assertThat(router.heartbeats().publish(3, "t", Bytes.EMPTY).messageRecipients())
        .contains(7)
        .doesNotContain(5, 6);
    assertThat(router.down(7).publish(4, "t", Bytes.EMPTY).messageRecipients())
        .contains(5)
        .doesNotContain(6);
  }

  @Test
  void aDataCentreWithASlowBridgeIsNotListedAsServed() {
    router =
        TestRouter.with("", "eu").withKaikuPeers("t", "us", 1, 1).withKaikuPeers("t", "ap", 2, 2);
    router.network.slow.add(peer(1));

    assertThat(router.heartbeats().publish(1, "t", Bytes.EMPTY).messageRecipients())
        .containsExactly(1, 2);
    Served served = router.sentTo(2).getFirst().served();
    assertThat(served.contains(Served.markOf("ap"))).isTrue();
    assertThat(served.contains(Served.markOf("us")) || served.contains(1)).isFalse();
  }

  @Test
  void theFirstPeerToReachADataCentreIsItsDelegateUntilItTimesOut() {
    router.withKaikuPeers("t", "eu", 1, 3);
    assertThat(peersAskedToServe("us")).containsExactly(1, 2, 3);
    Bytes id = router.events(GossipsubEvent.Published.class).getFirst().result().id();
    Rpc reached = rpcWith(new Extension.Reached(id, "us"));

    router.receive(2, reached).receive(3, reached).heartbeats(10);
    assertThat(peersAskedToServe("us")).containsExactly(2);

    router.heartbeats(2);
    assertThat(peersAskedToServe("us")).containsExactly(1, 2, 3);
  }

  private List<Integer> peersAskedToServe(String dataCentre) {
    return router
        .publish(router.nowMs, "t", Bytes.EMPTY)
        .recipientsOf(rpc -> !rpc.served().contains(Served.markOf(dataCentre)));
  }

  @Test
  void requestsAndSendsEveryCopyWhenP3IsEnabled() {
    router =
        TestRouter.with("topic.score.mesh-deliveries.threshold = 1", "")
            .withKaikuPeers("t", "", 1, 4);
    assertThat(feedRecipients(PushMode.COPIES)).containsExactly(4);

    router.receive(3, rpcWith(new Extension.Feed("t", PushMode.COPIES)));
    assertThat(
            router
                .receiveAndValidate(1, served(LARGE, 1, 2, 3, 4), ValidationResult.ACCEPT)
                .messageRecipients())
        .containsExactly(3);
    assertThat(feedRecipients(PushMode.NONE)).isEmpty();
  }

  @Test
  void aPeerWithoutLocalNeighboursRequestsAllMessages() {
    router =
        TestRouter.with("", "eu")
            .withKaikuPeers("t", "us", 1, 3)
            .receiveAndValidate(1, rpcOf(SMALL), ValidationResult.ACCEPT);
    assertThat(feedRecipients(PushMode.ALL)).containsExactlyInAnyOrder(1, 2);

    assertThat(
            router
                .receive(3, rpcWith(new Extension.Feed("t", PushMode.ALL)))
                .publish(1, "t", Bytes.EMPTY)
                .messageRecipients())
        .containsExactly(1, 3);
  }

  @Test
  void aBridgeForwardsToItsDataCentreAndToUnservedOnes() {
    router =
        TestRouter.with("", "us")
            .withKaikuPeers("t", "eu", 1, 2)
            .withKaikuPeers("t", "ap", 3, 4)
            .withKaikuPeers("t", "us", 5, 10);

    router.receiveAndValidate(
        1, served(SMALL, 1, Served.markOf("eu"), Served.markOf("us")), ValidationResult.ACCEPT);
    assertThat(router.messageRecipients()).containsExactlyInAnyOrder(3, 5, 6, 7, 8, 9, 10);

    Rpc reached = rpcWith(new Extension.Reached(idOf(SMALL).getFirst(), "ap"));
    assertThat(router.receive(3, reached).sentTo(1)).containsExactly(reached);
    assertThat(router.receive(4, reached).recipients()).isEmpty();
  }

  @Test
  void aBridgeAppliesBackpressureForBusyPeersOfItsDataCentre() {
    router =
        TestRouter.with("", "us").withKaikuPeers("t", "eu", 1, 1).withKaikuPeers("t", "us", 2, 3);
    router.network.busy.add(peer(2));
    assertThat(router.receive(1, served(SMALL, 1)).events(GossipsubEvent.Backpressure.class))
        .containsExactly(new GossipsubEvent.Backpressure(peer(2)));
    assertThat(router.receive(3, served(LARGE, 1)).events(GossipsubEvent.Backpressure.class))
        .isEmpty();
  }

  @Test
  void aDirectPeerGetsEverythingWhateverItsScoreAndIsInNoMesh() {
    router =
        TestRouter.with("direct = [\"/ip4/10.0.0.1/tcp/1/p2p/" + peer(1) + "\"]", "")
            .withPeers("t", 1, 2)
            .receive(1, graft("t"));
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(2));

    assertThat(
            router
                .setAppScore(1, -9_999)
                .receiveAndValidate(2, rpcOf(SMALL), ValidationResult.ACCEPT)
                .messageRecipients())
        .containsExactly(1);
    assertThat(
            router.receiveAndValidate(1, rpcOf(LARGE), ValidationResult.ACCEPT).messageRecipients())
        .containsExactly(2);
  }

  @Test
  void extensionsRoundTripAndUnknownOnesAreSkipped() throws Exception {
    Bytes some = Bytes.utf8("some");
    var codec = new RpcCodec(1_024);
    for (Extension one :
        List.of(
            new Extension.Hello(true, false, "", false),
            new Extension.Hello(false, true, null, false),
            new Extension.TestExtension(),
            new Extension.Partial("t", some, Bytes.EMPTY, some),
            new Extension.Feed("t", PushMode.ALL),
            new Extension.Reached(some, "ap"),
            new Served(some))) {
      assertThat(
              codec
                  .decode(rpcWith(one).encoded().concat(Bytes.fromHex("faffff0f0100")))
                  .extensions())
          .containsExactly(one);
    }
    assertThatThrownBy(
            () -> codec.decode(rpcWith(new Extension.Reached(some, "\u001b[2J")).encoded()))
        .isInstanceOf(MalformedException.class);
  }
}
