package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.testing.TestBuses;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Raw topics on three peers in a line over TCP, so that messages must be forwarded. */
class TopicTest {
  private static final Buffer BUFFER = Buffer.of(Overflow.DROP_OLDEST);
  private static final String LINE_TOPOLOGY =
      "kaiku.peers.target-degree = 1, kaiku.gossipsub.gossip.flood-publish = on";

  private static ActorSystem<Void> system;
  private static Peer left;
  private static Peer middle;
  private static Peer right;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "topics");
    left = peer("left");
    middle = peer("");
    right = peer("right");
    Wait.value(left.connect(middle.addresses().getFirst()));
    Wait.value(right.connect(middle.addresses().getFirst()));
  }

  @AfterAll
  static void stop() {
    left.close();
    middle.close();
    right.close();
    system.terminate();
  }

  /**
   * The outer peers have different network names, so they cannot connect. The middle peer has none.
   */
  private static Peer peer(String network) {
    return Peer.builder()
        .system(system)
        .open()
        .network(network)
        .config(TestBuses.ACKNOWLEDGEMENTS + LINE_TOPOLOGY)
        .listen("127.0.0.1:0")
        .startBlocking();
  }

  private static BlockingQueue<Received> subscribe(Topic topic) {
    BlockingQueue<Received> queue = new LinkedBlockingQueue<>();
    topic.subscribe(BUFFER, CallbackSubscriber.into(queue));
    return queue;
  }

  private static TopicMessage next(BlockingQueue<Received> queue) throws InterruptedException {
    Received received = queue.poll(60, TimeUnit.SECONDS);
    assertThat(received).isInstanceOf(TopicMessage.class);
    return (TopicMessage) received;
  }

  @Test
  void messagesAreForwardedWithTheirAuthor() throws InterruptedException {
    Topic relay = middle.topic("row");
    BlockingQueue<Received> queue = subscribe(right.topic("row"));
    var membership = relay.join();
    Wait.until("the mesh has formed", () -> !relay.peers().mesh().isEmpty());

    Handed result = Wait.value(left.topic("row").publish(Bytes.utf8("hello")));
    TopicMessage message = next(queue);

    assertThat(result.received()).containsExactly(middle.id());
    assertThat(message.id()).isEqualTo(result.id());
    assertThat(message.author()).contains(left.id());
    assertThat(message.from()).isEqualTo(middle.id());
    assertThat(message.data()).isEqualTo(Bytes.utf8("hello"));
    assertThat(relay.peers().joined()).isTrue();
    membership.close();
    Wait.until("the topic is left", () -> !relay.peers().joined());
  }

  @Test
  void aValidatorDecidesWhatIsDeliveredAndForwarded() throws InterruptedException {
    TopicRules rules =
        TopicRules.signed()
            .withValidator(
                message ->
                    CompletableFuture.supplyAsync(
                        () ->
                            switch (message.data().utf8()) {
                              case "bad" -> Verdict.REJECT;
                              case "old" -> Verdict.IGNORE;
                              default -> Verdict.ACCEPT;
                            }));
    BlockingQueue<Received> atMiddle = subscribe(middle.topic("validated", rules));
    BlockingQueue<Received> atRight = subscribe(right.topic("validated"));
    Wait.until("the mesh has formed", () -> !middle.topic("validated").peers().mesh().isEmpty());

    for (String text : new String[] {"bad", "old", "good"}) {
      Wait.value(left.topic("validated").publish(Bytes.utf8(text)));
    }

    assertThat(next(atMiddle).data()).isEqualTo(Bytes.utf8("good"));
    assertThat(next(atRight).data()).isEqualTo(Bytes.utf8("good"));
    assertThat(atMiddle).isEmpty();
    assertThat(atRight).isEmpty();
  }

  @Test
  void customMessageIdDeduplicatesMessages() throws InterruptedException {
    TopicRules byFirstByte =
        TopicRules.unsigned().withIdentity((author, seqno, data) -> data.slice(0, 1));
    BlockingQueue<Received> queue = subscribe(middle.topic("identity", byFirstByte));
    Topic from = left.topic("identity", byFirstByte);

    Wait.value(from.publish(Bytes.utf8("a1")));
    assertThat(from.publish(Bytes.utf8("a2")).toCompletableFuture())
        .failsWithin(60, TimeUnit.SECONDS);
    Wait.value(from.publish(Bytes.utf8("b")));

    assertThat(next(queue).data()).isEqualTo(Bytes.utf8("a1"));
    TopicMessage second = next(queue);
    assertThat(second.data()).isEqualTo(Bytes.utf8("b"));
    assertThat(second.id()).isEqualTo(Bytes.utf8("b"));
    assertThat(second.author()).isEmpty();
  }

  @Test
  void aSubscriptionThatItsSubscriberCancelsHasEnded() {
    var subscriber = new CallbackSubscriber<Received>(0, received -> {});
    Subscription subscription = left.topic("cancelled").subscribe(BUFFER, subscriber);
    Wait.value(subscriber.subscription).cancel();

    Wait.value(subscription.ended());
    Wait.until("the topic is left", () -> !left.topic("cancelled").peers().joined());
  }

  @Test
  void aSubscriptionWhoseSubscriberThrowsHasFailed() {
    Subscription subscription =
        middle
            .topic("throws")
            .subscribe(
                BUFFER,
                new CallbackSubscriber<>(
                    1,
                    received -> {
                      throw new AssertionError("on purpose");
                    }));
    Wait.value(left.topic("throws").publish(Bytes.utf8("x")));

    assertThatThrownBy(() -> Wait.value(subscription.ended()))
        .hasRootCauseMessage("on purpose")
        .hasRootCauseInstanceOf(AssertionError.class);
    Wait.until("the topic is left", () -> !middle.topic("throws").peers().joined());
  }

  @Test
  void listenerIsNotifiedOfTopicPeers() throws InterruptedException {
    BlockingQueue<TopicPeers> seen = new LinkedBlockingQueue<>();
    Topic topic = left.topic("members");
    topic.onPeers(seen::add);
    Subscription subscription =
        middle
            .topic("members")
            .subscribe(BUFFER, CallbackSubscriber.into(new LinkedBlockingQueue<>()));
    topic.join();

    Wait.until("the peer has subscribed", () -> topic.peers().peers().contains(middle.id()));
    subscription.close();
    Wait.until("the peer has unsubscribed", () -> topic.peers().peers().isEmpty());
    Wait.value(subscription.ended());
    assertThat(seen).anyMatch(state -> state.peers().contains(middle.id()));
  }
}
