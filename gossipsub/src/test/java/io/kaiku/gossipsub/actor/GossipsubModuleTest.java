package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.actor.GossipsubCluster.Node;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.PoisonPill;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class GossipsubModuleTest {
  private static final long MAX_BLOCK_MS = 20_000;

  @AutoClose private final GossipsubCluster peers = new GossipsubCluster();

  private static CollectingSink subscribe(Node peer, String topic) {
    CollectingSink collector = CollectingSink.ofOthers();
    peer.pubSub().join(topic, collector);
    return collector;
  }

  private static PublishResult publish(Node peer, String topic, String text) {
    return Wait.value(peer.pubSub().publish(topic, Bytes.utf8(text), MAX_BLOCK_MS));
  }

  private static TopicState awaitMesh(Node peer, String topic, int size) {
    return Wait.value(peer.pubSub().ready(topic, size, 20_000));
  }

  /** Returns the message ids, which for one author sort by sequence number. */
  private static List<Bytes> ids(CollectingSink collector) {
    return collector.messages().stream().map(Delivered::id).toList();
  }

  private Node[] connectedPair() {
    Node alice = peers.start(1);
    Node bob = peers.start(2);
    GossipsubCluster.connect(alice.handle(), bob.handle());
    return new Node[] {alice, bob};
  }

  @Test
  void messagesReachEverySubscriberOfEveryPeer() {
    Node[] pair = connectedPair();
    CollectingSink one = subscribe(pair[1], "t");
    CollectingSink two = subscribe(pair[1], "t");
    CollectingSink own = CollectingSink.ofAll();
    pair[0].pubSub().join("t", own);
    CollectingSink other = subscribe(pair[0], "t");

    assertThat(awaitMesh(pair[0], "t", 1))
        .isEqualTo(
            new TopicState(
                "t",
                true,
                List.of(pair[1].handle().id()),
                List.of(pair[1].handle().id()),
                List.of()));
    PublishResult published = publish(pair[0], "t", "hello");

    assertThat(published.acknowledged()).containsExactly(pair[1].handle().id());
    assertThat(published.sent()).isEmpty();
    Wait.untilAsserted(() -> assertThat(two.texts()).containsExactly("hello"));
    Wait.untilAsserted(() -> assertThat(one.texts()).containsExactly("hello"));
    Wait.untilAsserted(() -> assertThat(own.texts()).containsExactly("hello"));
    assertThat(other.messages()).isEmpty();
    Delivered message = one.messages().getFirst();
    assertThat(message.id()).isEqualTo(published.id());
    assertThat(message.message().from()).isEqualTo(pair[0].handle().id().bytes());
    assertThat(message.from()).isEqualTo(pair[0].handle().id());
    assertThat(own.messages().getFirst().id()).isEqualTo(published.id());
  }

  @Test
  void earlyPublishesWaitForTheFirstSubscriber() {
    Node alice = peers.start(1);
    alice.pubSub().expectPeers(true);
    Node bob = peers.start(2);
    List<CompletableFuture<PublishResult>> early = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      early.add(
          alice
              .pubSub()
              .publish("t", Bytes.utf8("early " + i), MAX_BLOCK_MS)
              .toCompletableFuture());
    }
    CollectingSink collector = subscribe(bob, "t");
    assertThat(early).noneMatch(CompletableFuture::isDone);

    GossipsubCluster.connect(bob.handle(), alice.handle());

    for (var result : early) {
      assertThat(Wait.value(result).acknowledged()).containsExactly(bob.handle().id());
    }
    Wait.untilAsserted(() -> assertThat(collector.texts()).hasSize(20));
    assertThat(collector.texts()).first().isEqualTo("early 0");
    assertThat(collector.texts()).last().isEqualTo("early 19");
  }

  /**
   * The router treats a disconnecting peer as connected until its remaining RPCs have been read.
   */
  @Test
  void aPublishDuringTheLastDisconnectWaitsForTheNextSubscriber() {
    Node[] pair = connectedPair();
    subscribe(pair[1], "t");
    publish(pair[0], "t", "before");
    pair[0].handle().swarm().protocolsKnown(pair[1].handle().id(), Gossipsub.PROTOCOLS);
    pair[0].handle().swarm().protocolsKnown(pair[1].handle().id(), List.of());

    var result = pair[0].pubSub().publish("t", Bytes.utf8("x"), MAX_BLOCK_MS);

    Node carol = peers.start(3);
    subscribe(carol, "t");
    GossipsubCluster.connect(carol.handle(), pair[0].handle());
    assertThat(Wait.value(result).acknowledged()).containsExactly(carol.handle().id());
  }

  @Test
  void anIsolatedPeerDeliversLocallyAndDoesNotWait() {
    Node alone = peers.start(1);
    CollectingSink own = CollectingSink.ofAll();
    alone.pubSub().join("t", own);
    PublishResult published = publish(alone, "t", "x");
    assertThat(published.acknowledged()).isEmpty();
    assertThat(published.sent()).isEmpty();
    Wait.untilAsserted(() -> assertThat(own.texts()).containsExactly("x"));
    assertThatThrownBy(() -> Wait.value(alone.pubSub().ready("u", 1, 1)))
        .hasCauseInstanceOf(TimeoutException.class)
        .hasMessageContaining("not joined");
  }

  @Test
  void drainSendsQueuedPublishes() {
    Node[] pair = connectedPair();
    CollectingSink atAlice = CollectingSink.ofAll();
    pair[0].pubSub().join("t", atAlice);
    CollectingSink atBob = subscribe(pair[1], "t");
    awaitMesh(pair[0], "t", 1);
    for (int i = 0; i < 100; i++) {
      var unused = pair[0].pubSub().publish("t", Bytes.utf8("m" + i), MAX_BLOCK_MS);
    }

    Wait.value(pair[0].pubSub().drain());

    Wait.untilAsserted(() -> assertThat(atBob.texts()).hasSize(100));
    Wait.untilAsserted(() -> assertThat(atAlice.isComplete()).isTrue());
    assertThat(atAlice.texts()).hasSize(100);
    assertThat(publish(pair[0], "t", "an answer").acknowledged()).hasSize(1);
  }

  @Test
  void aKilledRouterResumesWithoutDuplicates() {
    Node[] pair = connectedPair();
    CollectingSink atAlice = subscribe(pair[0], "t");
    CollectingSink atBob = subscribe(pair[1], "t");
    int messages = 0;
    for (Object poison : List.of(Kill.getInstance(), PoisonPill.getInstance())) {
      awaitMesh(pair[0], "t", 1);
      awaitMesh(pair[1], "t", 1);
      publish(pair[0], "t", "a" + messages);
      publish(pair[1], "t", "b" + messages);
      messages++;
      int expected = messages;
      Wait.untilAsserted(() -> assertThat(Set.copyOf(atAlice.texts())).hasSize(expected));
      Wait.untilAsserted(() -> assertThat(Set.copyOf(atBob.texts())).hasSize(expected));
      var during = new ArrayList<CompletableFuture<PublishResult>>();
      peers.sendToRouter(pair[0].handle(), poison);
      for (int i = 0; i < 20; i++) {
        during.add(
            pair[0]
                .pubSub()
                .publish("elsewhere", Bytes.utf8("x" + i), MAX_BLOCK_MS)
                .toCompletableFuture());
      }
      for (var result : during) {
        assertThat(Wait.value(result).acknowledged()).isEmpty();
      }
    }
    awaitMesh(pair[0], "t", 1);
    awaitMesh(pair[1], "t", 1);
    publish(pair[0], "t", "at last");
    publish(pair[1], "t", "at last too");
    Wait.untilAsserted(() -> assertThat(atBob.texts()).contains("at last"));
    Wait.untilAsserted(() -> assertThat(atAlice.texts()).contains("at last too"));
    assertThat(atAlice.texts()).doesNotHaveDuplicates();
    assertThat(atBob.texts()).doesNotHaveDuplicates();
    assertThat(ids(atBob)).isSorted().doesNotHaveDuplicates();
  }

  /** Covers both orders of joining and connecting, a router crash and a peer restart. */
  @Test
  void peersExchangeTenThousandSubscriptions() {
    List<String> topics = IntStream.range(0, 10_000).mapToObj(i -> "many/" + i).toList();
    Node alice = peers.start(1, "timing.heartbeat = 1s");
    Node bob = peers.start(2, "timing.heartbeat = 1s");
    topics.forEach(topic -> alice.pubSub().join(topic, null));
    GossipsubCluster.connect(bob.handle(), alice.handle());
    topics.forEach(topic -> bob.pubSub().join(topic, null));
    awaitMutualSubscriptions(alice, bob, topics);

    CompletableFuture<TopicState> lost = new CompletableFuture<>();
    Registration watching =
        alice
            .pubSub()
            .watch(
                "many/0",
                state -> {
                  if (!state.joined()) {
                    lost.complete(state);
                  }
                });
    peers.sendToRouter(alice.handle(), Kill.getInstance());
    Wait.value(lost);
    watching.close();
    awaitMutualSubscriptions(alice, bob, topics);

    Wait.value(bob.handle().stop());
    Wait.untilAsserted(() -> assertThat(alice.pubSub().state("many/9999").peers()).isEmpty());
    Node again = peers.start(2, "timing.heartbeat = 1s");
    topics.forEach(topic -> again.pubSub().join(topic, null));
    GossipsubCluster.connect(alice.handle(), again.handle());
    awaitMutualSubscriptions(alice, again, topics);
    CollectingSink last = subscribe(again, "many/9999");
    publish(alice, "many/9999", "still here");
    Wait.untilAsserted(() -> assertThat(last.texts()).containsExactly("still here"));
  }

  private void awaitMutualSubscriptions(Node one, Node two, List<String> topics) {
    Wait.untilAsserted(
        () -> {
          assertThat(topics).filteredOn(topic -> !seesSubscription(one, two, topic)).isEmpty();
          assertThat(topics).filteredOn(topic -> !seesSubscription(two, one, topic)).isEmpty();
        });
  }

  private static boolean seesSubscription(Node one, Node other, String topic) {
    return one.pubSub().state(topic).peers().contains(other.handle().id());
  }

  @Test
  void rejectsTopicsBeyondTheLimitWithARemedy() {
    PubSub few = peers.start(1, "limits.peer.max-topics = 3").pubSub();
    Registration first = few.join("a", null);
    few.join("b", null);
    few.configure("rules alone take no slot", TopicConfig.unsigned());
    CollectingSink collector = CollectingSink.ofOthers();
    few.join("c", collector);
    few.join("a", null);
    assertThatThrownBy(() -> few.join("d", null))
        .isInstanceOf(TopicRejectedException.class)
        .hasMessage(
            "3 topics are in use, which is the most that remote peers record: leave some, or raise"
                + " kaiku.gossipsub.limits.peer.max-topics at every peer");
    assertThatThrownBy(() -> few.join("d", collector)).hasMessageContaining("3 topics");
    first.close();

    PubSub longNames = peers.start(2).pubSub();
    assertThatThrownBy(
            () -> IntStream.range(0, 9_999).forEach(i -> longNames.join("x".repeat(500) + i, null)))
        .isInstanceOf(TopicRejectedException.class)
        .hasMessageContaining("choose shorter names");
  }

  @Test
  void topicsWithoutSignaturesCarryNoAuthor() {
    Node[] pair = connectedPair();
    for (Node peer : pair) {
      peer.pubSub().configure("plain", TopicConfig.unsigned());
    }
    CollectingSink atBob = subscribe(pair[1], "plain");
    CollectingSink strict = subscribe(pair[1], "signed");
    publish(pair[0], "plain", "unsigned");
    publish(pair[0], "signed", "signed");
    Wait.untilAsserted(() -> assertThat(atBob.texts()).containsExactly("unsigned"));
    Wait.untilAsserted(() -> assertThat(strict.texts()).containsExactly("signed"));
    assertThat(atBob.messages().getFirst().message().from()).isNull();
  }

  @Test
  void dropsMessagesWithADifferentSignaturePolicy() {
    Node[] pair = connectedPair();
    pair[0].pubSub().configure("t", TopicConfig.unsigned());
    CollectingSink atBob = subscribe(pair[1], "t");
    CollectingSink control = subscribe(pair[1], "u");
    publish(pair[0], "t", "unsigned");
    publish(pair[0], "u", "after it");
    Wait.untilAsserted(() -> assertThat(control.texts()).containsExactly("after it"));
    assertThat(atBob.messages()).isEmpty();
  }

  @Test
  void validatorsDecideWhatIsDelivered() {
    Node[] pair = connectedPair();
    Set<String> validated = ConcurrentHashMap.newKeySet();
    CompletableFuture<ValidationResult> late = new CompletableFuture<>();
    var registration =
        pair[1]
            .pubSub()
            .registerValidator(
                "t",
                request -> {
                  String text = request.message().data().utf8();
                  validated.add(text);
                  return switch (text) {
                    case "late" -> late;
                    case "throw" -> throw new IllegalStateException("on purpose");
                    default -> CompletableFuture.completedStage(ValidationResult.valueOf(text));
                  };
                });
    CollectingSink atBob = subscribe(pair[1], "t");
    for (String text : List.of("late", "REJECT", "IGNORE", "throw", "ACCEPT")) {
      publish(pair[0], "t", text);
    }
    Wait.untilAsserted(() -> assertThat(validated).hasSize(5));
    assertThat(atBob.texts()).isEmpty();
    late.complete(ValidationResult.ACCEPT);
    Wait.untilAsserted(() -> assertThat(atBob.texts()).containsExactly("late", "ACCEPT"));

    assertThatThrownBy(() -> pair[1].pubSub().registerValidator("t", message -> late))
        .isInstanceOf(TopicRejectedException.class);
    registration.close();
    Wait.untilAsserted(
        () -> {
          publish(pair[0], "t", "REJECT");
          assertThat(atBob.texts()).contains("REJECT");
        });
  }

  @Test
  void stopsSendingToAPeerThatUnsubscribes() {
    Node[] pair = connectedPair();
    CollectingSink collector = CollectingSink.ofOthers();
    Registration subscription = pair[1].pubSub().join("t", collector);
    publish(pair[0], "t", "before");
    Wait.untilAsserted(() -> assertThat(collector.texts()).containsExactly("before"));
    subscription.close();
    Wait.untilAsserted(
        () -> assertThat(publish(pair[0], "t", "x")).matches(one -> one.acknowledged().isEmpty()));
  }

  @Test
  void stoppingFlushesPublishesAndCompletesSubscribers() {
    Node[] pair = connectedPair();
    CollectingSink atAlice = subscribe(pair[0], "t");
    CollectingSink atBob = subscribe(pair[1], "t");
    awaitMesh(pair[0], "t", 1);
    var last =
        pair[0].pubSub().publish("t", Bytes.utf8("goodbye"), MAX_BLOCK_MS).toCompletableFuture();
    var neverReady = pair[0].pubSub().ready("t", 7, 20_000);
    Wait.value(pair[0].handle().stop());
    assertThat(Wait.value(last).acknowledged()).containsExactly(pair[1].handle().id());
    Wait.untilAsserted(() -> assertThat(atBob.texts()).containsExactly("goodbye"));
    Wait.untilAsserted(() -> assertThat(atAlice.isComplete()).isTrue());
    Wait.untilAsserted(() -> assertThat(pair[1].pubSub().state("t").peers()).isEmpty());
    assertThatThrownBy(() -> publish(pair[0], "t", "too late"))
        .hasCauseInstanceOf(PublishException.Stopping.class);
    assertThatThrownBy(() -> Wait.value(neverReady))
        .hasCauseInstanceOf(CancellationException.class);
    assertThatThrownBy(() -> awaitMesh(pair[0], "t", 1))
        .hasCauseInstanceOf(CancellationException.class);
    CollectingSink tooLate = subscribe(pair[0], "t");
    Wait.untilAsserted(() -> assertThat(tooLate.isComplete()).isTrue());
  }

  /** Stopping must not leave a back-off on either side. */
  @Test
  void aQuicklyRestartedPeerRejoinsTheMesh() {
    Node[] pair = connectedPair();
    pair[0].pubSub().join("t", null);
    pair[1].pubSub().join("t", null);
    awaitMesh(pair[0], "t", 1);
    Wait.value(pair[1].handle().stop());
    Node again = peers.start(2);
    CollectingSink atAgain = subscribe(again, "t");
    GossipsubCluster.connect(again.handle(), pair[0].handle());
    awaitMesh(again, "t", 1);
    publish(pair[0], "t", "after the restart");
    Wait.untilAsserted(() -> assertThat(atAgain.texts()).hasSize(1));
    assertThat(again.pubSub().state("t").meshPeers()).hasSize(1);
  }

  @Test
  void everyPeerNeedsAModuleOfItsOwn() {
    GossipsubModule module = new GossipsubModule(GossipsubSettings.load());
    var first = peers.startPlain(1, module);
    var second = peers.startPlain(2);
    assertThat(module.pubSub(first)).isSameAs(module.pubSub(first));
    assertThatThrownBy(() -> module.pubSub(second)).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void rejectsInvalidNamesAndSizes() {
    PubSub pubSub = peers.start(1, "limits.max-rpc-bytes = 2MiB").pubSub();
    assertThatThrownBy(() -> pubSub.join("", null)).isInstanceOf(IllegalArgumentException.class);
    for (String name : List.of("é".repeat(257), "x".repeat(513))) {
      assertThatThrownBy(() -> pubSub.join(name, null)).hasMessageContaining("max-topic-bytes");
      assertThatThrownBy(() -> pubSub.publish(name, Bytes.EMPTY, 0))
          .hasMessageContaining("1 to 512 bytes");
    }
    pubSub.join("é".repeat(256), null);
    assertThatThrownBy(() -> pubSub.configure("t", TopicConfig.signed().withMaxDataBytes(2 << 20)))
        .hasMessageContaining("max-rpc-bytes");
    assertThatThrownBy(
            () -> Wait.value(pubSub.publish("t", Bytes.wrap(new byte[1_050_000]), MAX_BLOCK_MS)))
        .hasCauseInstanceOf(PublishException.Rejected.class)
        .hasMessageContaining("max-data-bytes");
  }
}
