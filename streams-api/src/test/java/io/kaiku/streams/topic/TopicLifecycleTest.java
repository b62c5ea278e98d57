package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.testing.CallbackSubscriber;
import java.lang.ref.WeakReference;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** What a peer retains of topics that are no longer in use. */
class TopicLifecycleTest {
  private static final int MAX_TOPICS = 5;
  private static final Buffer BUFFER = Buffer.spilling();

  @AutoClose
  private final Peer peer =
      Peer.builder()
          .listen("127.0.0.1:0")
          .config(
              "kaiku.gossipsub { limits.peer.max-topics = "
                  + MAX_TOPICS
                  + ", timing { heartbeat = 50ms, fanout-ttl = 100ms } }")
          .startBlocking();

  private static void subscribeAndClose(Topic topic) {
    Subscription subscription = topic.subscribe(BUFFER, ManualSubscriber.eager());
    subscription.close();
    Wait.value(subscription.ended());
  }

  private void cycleTopicsWithRules(int count) {
    for (int i = 0; i < count; i++) {
      subscribeAndClose(peer.topic("reply." + i, TopicRules.unsigned()));
    }
  }

  @Test
  void closedTopicsAreNoLongerListed() {
    var joined = peer.topic("joined").join();
    for (int i = 0; i < 200; i++) {
      subscribeAndClose(peer.topic("reply." + i));
    }
    Wait.until("only the joined topic is left", () -> peer.topics().size() == 1);
    assertThat(peer.topics()).extracting(Topic::name).containsExactly("joined");

    joined.close();

    assertThat(peer.topics()).isEmpty();
  }

  @Test
  void listsOnlyTheMostRecentPublishOnlyTopics() {
    for (int i = 0; i < 50; i++) {
      Wait.value(peer.topic("reply." + i).publish(Bytes.EMPTY));
    }

    assertThat(peer.topics()).hasSize(MAX_TOPICS).extracting(Topic::name).contains("reply.49");
  }

  @Test
  void rulesOfClosedTopicsDoNotCountTowardsTheTopicLimit() {
    cycleTopicsWithRules(10 * MAX_TOPICS);

    Wait.until("old rules are released", () -> peer.topics().size() == MAX_TOPICS);
  }

  @Test
  void rulesOutliveTheirSubscriptionsAndAnyNumberOfPlainTopics() {
    subscribeAndClose(peer.topic("t", TopicRules.unsigned()));
    for (int i = 0; i < 10 * MAX_TOPICS; i++) {
      Wait.value(peer.topic("plain." + i).publish(Bytes.EMPTY));
    }

    assertThat(peer.topic("t").signaturePolicy()).isEqualTo("strict-no-sign");
  }

  @Test
  void accessListsOutliveAnyNumberOfTopicsWithRules() {
    subscribeAndClose(peer.topic("t", TopicRules.signed().withSubscribers(Set.of(peer.id()))));
    cycleTopicsWithRules(2 * MAX_TOPICS);

    assertThat(peer.topic("t").rules().config().access().subscribers()).containsExactly(peer.id());
  }

  @Test
  void aRetainedTopicObjectAppliesItsRulesAgain() {
    Topic topic = peer.topic("t", TopicRules.unsigned());
    cycleTopicsWithRules(2 * MAX_TOPICS);
    assertThat(peer.topics()).extracting(Topic::name).doesNotContain("t");

    ManualSubscriber collector = ManualSubscriber.eager();
    topic.subscribe(BUFFER, collector);
    Wait.value(topic.publish(Bytes.utf8("x")));

    Wait.until("the event is delivered", () -> !collector.events().isEmpty());
    assertThat(((TopicMessage) collector.events().getFirst()).author()).isEmpty();
  }

  @Test
  void releasedRulesAreGarbageCollected() {
    WeakReference<Object> captured = useRulesThatCaptureAnObject();

    cycleTopicsWithRules(2 * MAX_TOPICS);

    Wait.until(
        "no layer refers to the rules",
        () -> {
          System.gc();
          return captured.refersTo(null);
        });
  }

  private WeakReference<Object> useRulesThatCaptureAnObject() {
    Bytes prefix = Bytes.utf8("id");
    Topic topic =
        peer.topic(
            "t",
            TopicRules.signed()
                .withIdentity((author, seqno, data) -> prefix.concat(data))
                .withValidator(
                    message ->
                        CompletableFuture.completedStage(
                            prefix.isEmpty() ? Verdict.IGNORE : Verdict.ACCEPT)));
    var joined = topic.join();
    Wait.until("the topic is joined", () -> topic.peers().joined());
    joined.close();
    return new WeakReference<>(prefix);
  }

  @Test
  void anOpenSubscriptionDoesNotRetainTheIdsOfDeliveredMessages() {
    CompletableFuture<WeakReference<Bytes>> delivered = new CompletableFuture<>();
    Topic topic = peer.topic("t");
    topic.subscribe(
        BUFFER,
        new CallbackSubscriber<>(
            1, message -> delivered.complete(new WeakReference<>(((TopicMessage) message).id()))));

    // A local publish would be kept for 10 s, for a first remote subscriber.
    try (Peer remote = Peer.builder().listen("127.0.0.1:0").startBlocking()) {
      Wait.value(remote.connect(peer.addresses().getFirst()));
      Wait.value(remote.topic("t").ready(1, Wait.TIMEOUT));
      Wait.value(remote.topic("t").publish(Bytes.utf8("x")));
    }
    WeakReference<Bytes> id = Wait.value(delivered);

    Wait.until(
        "no layer refers to the id",
        () -> {
          System.gc();
          return id.refersTo(null);
        });
  }

  @Test
  void peersOfAnUnusedTopicAreCurrentWithoutAListener() {
    try (Peer subscriber = Peer.builder().listen("127.0.0.1:0").startBlocking()) {
      var joined = subscriber.topic("t").join();
      Wait.value(peer.connect(subscriber.addresses().getFirst()));
      Topic topic = peer.topic("t");

      Wait.until("the subscriber is listed", () -> !topic.peers().peers().isEmpty());
      assertThat(topic.peers().peers()).containsExactly(subscriber.id());

      joined.close();
      Wait.until("the subscriber is gone", () -> topic.peers().peers().isEmpty());
    }
  }
}
