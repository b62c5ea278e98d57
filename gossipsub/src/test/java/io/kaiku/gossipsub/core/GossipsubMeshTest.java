package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.control;
import static io.kaiku.gossipsub.core.TestRouter.graft;
import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.prune;
import static io.kaiku.gossipsub.core.TestRouter.sub;
import static io.kaiku.gossipsub.core.TestRouter.unsub;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.Subscribe;
import io.kaiku.gossipsub.core.GossipsubCommand.Unsubscribe;
import io.kaiku.gossipsub.core.GossipsubConfig.MeshParams;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.GossipsubEvent.TopicChanged;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GossipsubMeshTest {
  private final TestRouter router = new TestRouter(SpecDefaults.CONFIG);

  @Test
  void theFirstRpcNamesEverySubscription() {
    router.join("a").join("b").up(1);
    assertThat(router.sentTo(1)).singleElement().isEqualTo(sub("a", "b"));
    assertThat(router.sentTo(1).getFirst().priority()).isEqualTo(Priority.CONTROL);
  }

  @Test
  void sendsNothingWithoutSubscriptions() {
    router.up(1);
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void graftsANewSubscriberAtOnceBelowDLow() {
    router.join("t").up(1).receive(1, sub("t"));
    assertThat(control(router.sentTo(1)).graft()).containsExactly("t");
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(1));
    router.withPeers("t", 2, 20);
    assertThat(router.gossipsub.meshOf("t")).hasSize(4);
    assertThat(router.gossipsub.peersOf("t")).hasSize(20);
  }

  @Test
  void joiningGraftsAndAnnouncesInOneRpc() {
    router.withPeers("t", 1, 20).join("t");
    assertThat(router.gossipsub.meshOf("t")).hasSize(6);
    assertThat(router.recipients()).hasSize(20).doesNotHaveDuplicates();
    for (int i = 1; i <= 20; i++) {
      Rpc rpc = router.sentTo(i).getFirst();
      assertThat(rpc.subscriptions()).containsExactly(new SubOpts("t", true));
      assertThat(rpc.control().graft().isEmpty())
          .isNotEqualTo(router.gossipsub.meshOf("t").contains(peer(i)));
    }
  }

  @Test
  void joiningTwiceSendsNothing() {
    router.withPeers("t", 1, 3).join("t").join("t");
    assertThat(router.effects).isEmpty();
  }

  @Test
  void leavingPrunesAndAnnouncesInOneRpc() {
    router.withPeers("t", 1, 8).join("t");
    List<PeerId> mesh = List.copyOf(router.gossipsub.meshOf("t"));
    router.command(new Unsubscribe(List.of("t")));
    assertThat(router.recipients()).hasSize(8).doesNotHaveDuplicates();
    for (int i = 1; i <= 8; i++) {
      Rpc rpc = router.sentTo(i).getFirst();
      assertThat(rpc.subscriptions()).containsExactly(new SubOpts("t", false));
      assertThat(rpc.control().prune())
          .isEqualTo(mesh.contains(peer(i)) ? List.of(new Prune("t", 10, List.of())) : List.of());
    }
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
  }

  @Test
  void afterLeavingItsPeersAreGraftedOnlyWhenTheBackOffIsOver() {
    router.withPeers("t", 1, 3).join("t").command(new Unsubscribe(List.of("t"))).join("t");
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
    router.heartbeats(10);
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
    router.heartbeats(1);
    assertThat(router.gossipsub.meshOf("t")).hasSize(3);
  }

  @Test
  void theHeartbeatFillsAMeshBelowDLow() {
    router.withPeers("t", 1, 20).join("t");
    List.copyOf(router.gossipsub.meshOf("t")).stream()
        .limit(3)
        .forEach(gone -> router.handle(new In.PeerDown<>(gone)));
    assertThat(router.gossipsub.meshOf("t")).hasSize(3);
    router.heartbeats();
    assertThat(router.gossipsub.meshOf("t")).hasSize(6);
    assertThat(router.recipients()).hasSize(3).isSubsetOf(router.gossipsub.meshOf("t"));
  }

  @Test
  void theHeartbeatPrunesAboveDHighAndKeepsOutboundPeers() {
    router.join("t");
    for (int i = 1; i <= 12; i++) {
      router.up(i).receive(i, graft("t"));
    }
    for (int i = 101; i <= 103; i++) {
      router.up(i, Direction.OUTBOUND, "/meshsub/1.1.0").receive(i, graft("t"));
    }
    assertThat(router.gossipsub.meshOf("t")).hasSize(15);
    router.heartbeats();
    assertThat(router.gossipsub.meshOf("t")).hasSize(6);
    assertThat(router.gossipsub.meshOf("t").stream().filter(this::isOutbound)).hasSizeBetween(2, 3);
    assertThat(router.recipients()).hasSize(9);
    assertThat(control(router.sentTo(numberOf(router.recipients().getFirst()))).prune())
        .containsExactly(new Prune("t", 60, List.of()));
  }

  private boolean isOutbound(PeerId peer) {
    return numberOf(peer) > 100;
  }

  private static int numberOf(PeerId peer) {
    return peer.bytes().beInt(34);
  }

  @Test
  void theHeartbeatMaintainsTheOutboundQuota() {
    router.withPeers("t", 1, 10).join("t");
    for (int i = 101; i <= 110; i++) {
      router.up(i, Direction.OUTBOUND, "/meshsub/1.1.0").receive(i, sub("t"));
    }
    assertThat(router.gossipsub.meshOf("t")).noneMatch(this::isOutbound);
    router.heartbeats();
    assertThat(router.gossipsub.meshOf("t").stream().filter(this::isOutbound)).hasSize(2);
    assertThat(router.gossipsub.meshOf("t")).hasSize(8);
  }

  @Test
  void aFullMeshAcceptsGraftsOnlyFromOutboundPeers() {
    router.join("t");
    for (int i = 1; i <= 12; i++) {
      router.up(i).receive(i, graft("t"));
    }
    router.up(13).receive(13, graft("t"));
    assertThat(control(router.sentTo(13)).prune()).containsExactly(new Prune("t", 60, List.of()));
    router.up(14, Direction.OUTBOUND, "/meshsub/1.1.0").receive(14, graft("t"));
    assertThat(router.gossipsub.meshOf("t")).hasSize(13).contains(peer(14));
  }

  @Test
  void aGraftCountsAsASubscription() {
    router.join("t").up(1).receive(1, graft("t"));
    assertThat(router.gossipsub.peersOf("t")).containsExactly(peer(1));
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void ignoresAGraftForATopicThatIsNotJoined() {
    router.up(1).receive(1, graft("unknown"));
    assertThat(router.recipients()).isEmpty();
    assertThat(router.gossipsub.peersOf("unknown")).isEmpty();
  }

  @Test
  void aGraftDuringBackOffIsPrunedAndExtendsTheBackOff() {
    router.join("t").up(1).receive(1, graft("t")).receive(1, prune("t", 60));
    router.heartbeats(50).receive(1, graft("t"));
    assertThat(router.dropped(DropReason.EARLY_GRAFT)).isEqualTo(1);
    assertThat(control(router.sentTo(1)).prune()).containsExactly(new Prune("t", 60, List.of()));
    router.heartbeats(59).receive(1, graft("t"));
    assertThat(router.dropped(DropReason.EARLY_GRAFT)).isEqualTo(1);
    router.heartbeats(60).receive(1, graft("t"));
    assertThat(router.dropped(DropReason.EARLY_GRAFT)).isZero();
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(1));
  }

  @Test
  void aFloodOfGraftsIsAnsweredUpToALimit() {
    router.join("t").up(1).receive(1, graft("t")).receive(1, prune("t", 60));
    int responses = 0;
    int dropped = 0;
    for (int i = 0; i < 1_000; i++) {
      router.receive(1, graft("t"));
      responses += router.sentTo(1).size();
      dropped += router.dropped(DropReason.GRAYLISTED);
    }
    assertThat(responses).isLessThanOrEqualTo(12);
    assertThat(responses + dropped).isGreaterThanOrEqualTo(999);
  }

  @ParameterizedTest
  @CsvSource({
    "0, 61",
    "1, 2",
    "10, 11",
    "9223372036854775807, 3601",
    "18446744073709551615, 3601",
    "2147483648, 3601"
  })
  void honoursThePruneBackoffForAtMostAnHour(String seconds, int beatsUntilGraft) {
    router.join("t").up(1).receive(1, sub("t"));
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(1));
    router.receive(1, prune("t", Long.parseUnsignedLong(seconds)));
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
    int beats = 0;
    while (router.gossipsub.meshOf("t").isEmpty() && beats < 7_200) {
      router.heartbeats();
      beats++;
    }
    assertThat(beats).isEqualTo(beatsUntilGraft);
    router.heartbeats(7_200);
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(1));
  }

  @Test
  void aReconnectDoesNotEndABackOff() {
    router.join("t").up(1).receive(1, sub("t")).receive(1, prune("t", 60));
    router.down(1).up(1).receive(1, sub("t"));
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
    router.receive(1, graft("t"));
    assertThat(router.dropped(DropReason.EARLY_GRAFT)).isEqualTo(1);
  }

  @Test
  void omitsTheBackoffForVersion10Peers() {
    router.join("t").up(1, Direction.INBOUND, "/meshsub/1.0.0").receive(1, graft("t"));
    router.command(new Unsubscribe(List.of("t")));
    assertThat(control(router.sentTo(1)).prune()).containsExactly(new Prune("t", 0, List.of()));
    assertThat(router.sentTo(1).getFirst().encoded().hex()).doesNotContain("18");
  }

  @Test
  void removesUnsubscribedAndDisconnectedPeersFromTheMesh() {
    router.join("t").withPeers("t", 1, 2);
    router.receive(1, unsub("t"));
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(2));
    router.down(2);
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
    assertThat(router.gossipsub.peersOf("t")).isEmpty();
  }

  @Test
  void resendsSubscriptionsToAReconnectedPeer() {
    router.join("t").join("u").up(1).receive(1, sub("t"));
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(1));
    router.down(1).up(1);
    assertThat(router.sentTo(1)).singleElement().isEqualTo(sub("t", "u"));
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
    router.receive(1, sub("t"));
    assertThat(router.gossipsub.meshOf("t")).containsExactly(peer(1));
  }

  @Test
  void announcesManyTopicsInFewSharedRpcs() {
    List<String> names = IntStream.range(0, 10_000).mapToObj(i -> "topic " + i).toList();
    router.up(1).up(2).up(3);
    names.forEach(name -> router.receive(2, sub(name)));
    router.command(new Subscribe(names));
    for (int peer : List.of(1, 3)) {
      assertThat(router.sentTo(peer)).hasSize(100);
      assertThat(namesIn(router.sentTo(peer))).isEqualTo(names);
    }
    assertThat(router.sentTo(1).getFirst()).isSameAs(router.sentTo(3).getFirst());
    assertThat(namesIn(router.sentTo(2))).isEqualTo(names);
    assertThat(control(router.sentTo(2)).graft()).isEqualTo(names);
    router.up(4);
    assertThat(router.recipients()).isEmpty();
    router.handle(new In.Fired<>(GossipsubTimer.SEND_SUBSCRIPTIONS));
    assertThat(namesIn(router.sentTo(4))).isEqualTo(names);
    router.up(5).receive(5, sub("topic 9999", "other", "topic 5000"));
    assertThat(router.sentTo(5).getFirst()).isEqualTo(sub("topic 5000", "topic 9999"));
    assertThat(new TreeSet<>(namesIn(router.sentTo(5)))).isEqualTo(new TreeSet<>(names));
    router.handle(new In.Fired<>(GossipsubTimer.SEND_SUBSCRIPTIONS));
    assertThat(router.recipients()).isEmpty();
    router.up(6, Direction.INBOUND, Gossipsub.PROTOCOLS.getFirst());
    assertThat(namesIn(router.sentTo(6))).isEqualTo(names);
    router.command(new Unsubscribe(names));
    assertThat(router.sentTo(1)).hasSize(100);
  }

  private static List<String> namesIn(List<Rpc> rpcs) {
    return rpcs.stream().flatMap(rpc -> rpc.subscriptions().stream()).map(SubOpts::topic).toList();
  }

  @Test
  void findsSubscribersRegardlessOfWhichSideJoinsFirst() {
    List<String> names = IntStream.range(0, 10_000).mapToObj(i -> "topic " + i).toList();
    router.up(1).up(2);
    for (int i = 0; i < names.size(); i += 100) {
      router.receive(1, sub(names.subList(i, i + 100).toArray(String[]::new)));
    }
    router.command(new Subscribe(names));
    for (int i = 0; i < names.size(); i += 100) {
      router.receive(2, sub(names.subList(i, i + 100).toArray(String[]::new)));
    }
    assertThat(names)
        .allSatisfy(
            name -> assertThat(router.gossipsub.meshOf(name)).containsExactly(peer(1), peer(2)));
    router.command(new Unsubscribe(names)).heartbeats(70);
    assertThat(RouterFootprint.of(router.gossipsub).topics()).isZero();
    assertThat(names)
        .allSatisfy(
            name -> assertThat(router.gossipsub.peersOf(name)).containsExactly(peer(1), peer(2)));
  }

  @Test
  void reportsChangesOfLocalTopics() {
    router.join("t").up(1).receive(1, sub("t", "other"));
    assertThat(router.events(TopicChanged.class)).containsExactly(new TopicChanged("t", 1, 1));
    router.receive(1, sub("t"));
    assertThat(router.events(TopicChanged.class)).isEmpty();
    router.down(1);
    assertThat(router.events(TopicChanged.class)).containsExactly(new TopicChanged("t", 0, 0));
  }

  @Test
  void aBootstrapperCarriesNoMesh() {
    var bootstrapper =
        new TestRouter(SpecDefaults.with(new MeshParams(0, 0, 0, 0, 0), SpecDefaults.GOSSIP));
    bootstrapper.join("t").withPeers("t", 1, 5).receive(1, graft("t"));
    assertThat(control(bootstrapper.sentTo(1)).prune()).hasSize(1);
    bootstrapper.heartbeats();
    assertThat(bootstrapper.gossipsub.meshOf("t")).isEmpty();
  }

  @Test
  void excludesPeersWithNegativeScoresFromTheMesh() {

    var scored = new TestRouter(SpecDefaults.CONFIG);
    scored.setAppScore(2, -0.5);
    scored.join("t").withPeers("t", 1, 4).receive(2, graft("t"));
    assertThat(scored.gossipsub.meshOf("t")).containsExactly(peer(1), peer(3), peer(4));
    assertThat(control(scored.sentTo(2)).prune()).hasSize(1);
    scored.setAppScore(1, -0.5);
    scored.heartbeats();
    assertThat(scored.gossipsub.meshOf("t")).containsExactly(peer(3), peer(4));

    scored.setAppScore(3, -3_000);
    scored.receive(3, sub("u"));
    assertThat(scored.dropped(DropReason.GRAYLISTED)).isEqualTo(1);
    assertThat(scored.gossipsub.peersOf("u")).as("it may recover").hasSize(1);
  }

  @Test
  void pruningKeepsTheBestScoringPeers() {

    var scored = new TestRouter(SpecDefaults.CONFIG);
    scored.join("t");
    for (int i = 1; i <= 12; i++) {
      scored.up(i).receive(i, graft("t"));
    }
    scored.up(13, Direction.OUTBOUND, "/meshsub/1.1.0").receive(13, graft("t"));
    for (int i = 5; i <= 8; i++) {
      scored.setAppScore(i, 10.0);
    }
    scored.heartbeats();
    assertThat(scored.gossipsub.meshOf("t"))
        .hasSize(6)
        .contains(peer(5), peer(6), peer(7), peer(8), peer(13));
  }
}
