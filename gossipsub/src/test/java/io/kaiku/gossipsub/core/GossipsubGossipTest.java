package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.control;
import static io.kaiku.gossipsub.core.TestRouter.graft;
import static io.kaiku.gossipsub.core.TestRouter.ids;
import static io.kaiku.gossipsub.core.TestRouter.ihave;
import static io.kaiku.gossipsub.core.TestRouter.iwant;
import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static io.kaiku.gossipsub.core.TestRouter.sub;
import static io.kaiku.gossipsub.core.TestRouter.unsub;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.GossipsubEvent.PeersExchanged;
import io.kaiku.gossipsub.core.GossipsubEvent.Published;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.PeerInfo;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class GossipsubGossipTest {
  private static final GossipsubConfig UNSIGNED =
      SpecDefaults.with(SpecDefaults.LIMITS, TopicConfig.unsigned());
  private final TestRouter router = new TestRouter(UNSIGNED);

  private Bytes publish(String data) {
    router.publish(1, "t", Bytes.utf8(data));
    return router.events(Published.class).getFirst().result().id();
  }

  @Test
  void gossipsToNonMeshPeersForThreeHeartbeats() {
    router.join("t").withPeers("t", 1, 30);
    Bytes id = publish("a");
    for (int beat = 1; beat <= 4; beat++) {
      router.heartbeats();
      var targets =
          IntStream.rangeClosed(1, 30)
              .filter(i -> !control(router.sentTo(i)).ihave().isEmpty())
              .mapToObj(TestRouter::peer)
              .toList();
      if (beat <= 3) {
        assertThat(targets).hasSize(6).doesNotContainAnyElementsOf(router.gossipsub.meshOf("t"));
        assertThat(router.sentTo(targets.getFirst().bytes().beInt(34)))
            .singleElement()
            .isEqualTo(ihave("t", List.of(id)))
            .matches(rpc -> rpc.priority() == Priority.GOSSIP);
      } else {
        assertThat(targets).isEmpty();
      }
    }
  }

  @Test
  void gossipsToAQuarterOfALargeTopic() {
    router.join("t").withPeers("t", 1, 84);
    publish("a");
    router.heartbeats();
    assertThat(router.recipients()).hasSize(20);
  }

  @Test
  void sendsIHaveToANewlyGraftedPeer() {
    router.join("t").withPeers("t", 1, 1);
    Bytes id = publish("a");
    router.up(2).receive(2, sub("t"));
    assertThat(control(router.sentTo(2)).ihave()).containsExactly(new IHave("t", List.of(id)));
    router.up(3).receive(3, graft("t"));
    assertThat(control(router.sentTo(3)).ihave()).containsExactly(new IHave("t", List.of(id)));
  }

  @Test
  void sendsIWantForMissingMessages() {
    router.join("t").withPeers("t", 1, 2);
    Bytes known = publish("a");
    List<Bytes> missing = ids(3);
    List<Bytes> announced = new ArrayList<>(missing);
    announced.add(known);
    announced.add(missing.getFirst());
    announced.add(Bytes.EMPTY);
    announced.add(Bytes.wrap(new byte[257]));
    router.receive(1, ihave("t", announced));
    assertThat(router.sentTo(1)).singleElement().isEqualTo(iwant(missing));
    router.receive(2, ihave("other", ids(3)));
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void requestsAMessageFromTwoPeersAtATime() {
    router.join("t").withPeers("t", 1, 4);
    for (int i = 1; i <= 3; i++) {
      router.receive(i, ihave("t", ids(1)));
      assertThat(router.sentTo(i)).hasSize(i <= 2 ? 1 : 0);
    }
    router.heartbeats(3);
    assertThat(router.dropped(DropReason.BROKEN_PROMISE)).isEqualTo(2);
    router.receive(3, ihave("t", ids(1)));
    assertThat(router.sentTo(3)).hasSize(1);
  }

  @Test
  void aDeliveryByAnyPeerFulfilsAPromise() {
    router.join("t").withPeers("t", 1, 3);
    GossipMessage message = GossipMessage.unsigned("t", Bytes.utf8("x"));
    Bytes id = MessageIdFunction.CONTENT.idOf(message);
    router.receive(1, ihave("t", List.of(id))).receive(3, rpcOf(message)).heartbeats(4);
    assertThat(router.dropped(DropReason.BROKEN_PROMISE)).isZero();
    router.receive(2, ihave("t", List.of(id)));
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void moreThanTenIhavesBetweenTwoHeartbeatsAreIgnored() {
    router.join("t").withPeers("t", 1, 1);
    List<Bytes> all = ids(20);
    for (int i = 0; i < 20; i++) {
      router.receive(1, ihave("t", all.subList(i, i + 1)));
      assertThat(router.sentTo(1)).hasSize(i < 10 ? 1 : 0);
      assertThat(router.dropped(DropReason.IHAVE_FLOOD)).isEqualTo(i < 10 ? 0 : 1);
    }
    router.heartbeats().receive(1, ihave("t", all.subList(15, 16)));
    assertThat(router.sentTo(1)).hasSize(1);
  }

  @Test
  void moreThanFiveThousandIdsBetweenTwoHeartbeatsAreIgnored() {
    router.join("t").withPeers("t", 1, 1);
    router.receive(1, ihave("t", ids(7_000)));
    assertThat(control(router.sentTo(1)).iwant()).hasSize(5_000);
    assertThat(router.dropped(DropReason.IHAVE_FLOOD)).isEqualTo(2_000);
    router.receive(1, ihave("t", List.of(Bytes.utf8("one more"))));
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void answersIWantFromTheCache() {
    router.join("t").withPeers("t", 1, 2);
    List<Bytes> ids = List.of(publish("a"), publish("b"));
    router.receive(2, iwant(ids));
    assertThat(router.sentTo(2))
        .singleElement()
        .satisfies(
            rpc -> {
              assertThat(rpc.messages()).extracting(m -> m.data().utf8()).containsExactly("a", "b");
              assertThat(rpc.priority()).isEqualTo(Priority.GOSSIP);
            });
    router.heartbeats(5).receive(2, iwant(ids));
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void retransmitsAMessageAtMostThreeTimes() {
    router.join("t").withPeers("t", 1, 2);
    Bytes id = publish("a");
    int copies = 0;
    for (int i = 0; i < 10; i++) {
      router.receive(2, iwant(java.util.Collections.nCopies(100, id)));
      copies += router.sentTo(2).stream().mapToInt(rpc -> rpc.messages().size()).sum();
    }
    assertThat(copies).isEqualTo(3);
  }

  @Test
  void ignoresIWantForUnknownIds() {
    router.join("t").withPeers("t", 1, 1);
    publish("a");
    List<Bytes> unknown = ids(10_000);
    int dropped = 0;
    for (int i = 0; i < 100; i++) {
      router.receive(1, iwant(unknown));
      assertThat(router.recipients()).isEmpty();
      dropped += router.dropped(DropReason.IWANT_FLOOD);
    }
    assertThat(dropped).isEqualTo(1_000_000 - 5_000);
  }

  @Test
  void splitsIWantResponsesIntoPortableRpcs() {
    router.join("t").withPeers("t", 1, 1);
    List<Bytes> ids = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      ids.add(publish(i + "x".repeat(10_000)));
    }
    router.receive(1, iwant(ids));
    assertThat(router.sentTo(1))
        .hasSizeGreaterThan(3)
        .allMatch(rpc -> rpc.encoded().size() <= 64 * 1024);
    assertThat(router.sentTo(1).stream().mapToInt(rpc -> rpc.messages().size()).sum())
        .isEqualTo(30);
  }

  @Test
  void limitsTheIHaveRpcsOfABusyTopic() {
    router.join("t").withPeers("t", 1, 40);
    for (int i = 0; i < 8_000; i++) {
      publish("message " + i);
    }
    router.heartbeats();
    var targets = router.recipients().getFirst();
    List<Rpc> rpcs = router.sentTo(targets.bytes().beInt(34));
    assertThat(rpcs).hasSizeBetween(5, 9).allMatch(rpc -> rpc.encoded().size() <= 16 * 1024);
    assertThat(control(rpcs).ihave().stream().mapToInt(ihave -> ihave.ids().size()).sum())
        .isBetween(2_500, 5_000);
  }

  private static Rpc pruneOffering(int peers, Bytes record) {
    List<PeerInfo> named =
        IntStream.range(0, peers)
            .mapToObj(i -> new PeerInfo(peer(1_000 + i).bytes(), record))
            .toList();
    return Rpc.control(List.of(), List.of(), List.of(new Prune("t", 60, named)));
  }

  @Test
  void takesTwoNewPeersFromAnOfferThatCanSoonBeRepeated() {
    List<PeerInfo> offered =
        IntStream.of(2, 1_000, 1_001, 1_002)
            .mapToObj(number -> new PeerInfo(peer(number).bytes(), Bytes.utf8("record")))
            .toList();
    router.join("t").withPeers("t", 1, 2);

    router.receive(1, Rpc.control(List.of(), List.of(), List.of(new Prune("t", 5, offered))));

    assertThat(router.events(PeersExchanged.class).getFirst().peers())
        .isEqualTo(offered.subList(1, 3));
  }

  @Test
  void acceptsUpToSixteenExchangedPeersWithRecords() {
    router.join("t").withPeers("t", 1, 1).receive(1, pruneOffering(10_000, Bytes.utf8("record")));
    PeersExchanged exchanged = router.events(PeersExchanged.class).getFirst();
    assertThat(exchanged.from()).isEqualTo(peer(1));
    assertThat(exchanged.peers()).hasSize(16);
    router.receive(1, pruneOffering(3, Bytes.EMPTY));
    assertThat(router.events(PeersExchanged.class)).isEmpty();
    router.receive(1, Rpc.control(List.of(), List.of(), List.of(new Prune("u", 60, List.of()))));
    assertThat(router.effects).isEmpty();
  }

  @Test
  void boundsSubscriptionChurn() {
    router.join("t").up(1);
    int dropped = 0;
    for (int i = 0; i < 100_000; i += 100) {
      var topics = IntStream.range(i, i + 100).mapToObj(n -> "topic " + n).toArray(String[]::new);
      router.receive(1, sub(topics));
      dropped += router.dropped(DropReason.TOPIC_LIMIT);
    }
    assertThat(dropped).isEqualTo(90_000);
    assertThat(router.gossipsub.peersOf("topic 9999")).hasSize(1);
    assertThat(router.gossipsub.peersOf("topic 10000")).isEmpty();
    router.receive(1, sub("t"));
    assertThat(router.gossipsub.peersOf("t")).hasSize(1);
    router.receive(1, sub("x".repeat(513), ""));
    assertThat(router.dropped(DropReason.TOPIC_NAME)).isEqualTo(2);
    int ignored = 0;
    for (int i = 0; i < 1_000; i++) {
      router.receive(1, i % 2 == 0 ? unsub("t") : sub("t"));
      ignored += router.dropped(DropReason.CHURN);
    }
    assertThat(ignored).isEqualTo(601);
    router.down(1);
    assertThat(router.gossipsub.peersOf("topic 0")).isEmpty();
    assertThat(RouterFootprint.of(router.gossipsub).remoteTopicsBytes()).isZero();
  }
}
