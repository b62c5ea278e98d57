package io.kaiku.leaf;

import static io.kaiku.leaf.Backend.address;
import static io.kaiku.leaf.Backend.done;
import static io.kaiku.leaf.Backend.gateway;
import static io.kaiku.leaf.Backend.keeper;
import static io.kaiku.leaf.Backend.leaf;
import static io.kaiku.leaf.Backend.subscribe;
import static io.kaiku.leaf.Backend.take;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A gateway does not confirm an event that the consumers of its topic would never receive. */
class LeafConfirmationTest {
  private static final String TOPIC = "readings";

  private final Backend backend = new Backend();
  @TempDir private Path directory;

  @AfterEach
  void stop() {
    backend.close();
  }

  private static EventTopic<String> topicAt(Peer peer) {
    return EventBus.of(peer).topic(TOPIC, Codec.utf8());
  }

  /** The handler for rejected events shows that the event is not removed as an invalid one. */
  private void assertEventStays(Peer gateway, String cause) throws IOException {
    try (Leaf leaf =
        leaf(directory.resolve("leaf"), gateway).onRejected((topic, event, why) -> {}).open()) {
      leaf.publish(TOPIC, "21.5");
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining(cause);
      assertThat(leaf.pending()).isEqualTo(1);
    }
  }

  @Test
  void aLiveSubscriberDoesNotConfirmAnEventOfAKeptTopic() throws IOException {
    Peer gateway = backend.start(keeper(directory.resolve("store"), TOPIC));
    BlockingQueue<String> inbox = subscribe(gateway, TOPIC);
    Peer device = backend.start(Backend.peer().listen().uplink(address(gateway)));

    assertEventStays(gateway, "the topic is durable");
    assertThatThrownBy(() -> done(topicAt(device).publish("21.5")))
        .hasCauseInstanceOf(KaikuException.PublishRefused.class)
        .hasMessageContaining("the topic is durable");
    assertThat(inbox).isEmpty();
  }

  @Test
  void aGatewayPublishesOnAKeptTopicThatItsSettingsExempt() throws Exception {
    Peer gateway =
        backend.start(
            keeper(directory.resolve("store"), TOPIC)
                .config("uplink.serve.live-topics = [readings]"));
    BlockingQueue<String> inbox = subscribe(gateway, TOPIC);
    try (Leaf leaf = leaf(directory.resolve("leaf"), gateway).open()) {
      leaf.publish(TOPIC, "21.5");
      leaf.sync();
    }

    assertThat(take(inbox, 1)).containsExactly("21.5");
  }

  @Test
  void aGatewayThatHasJustStartedLearnsOfAnotherKeeper() throws IOException {
    Peer keeper = backend.start(keeper(directory.resolve("store"), TOPIC));
    var unused = subscribe(keeper, TOPIC);

    assertEventStays(backend.start(gateway().seeds(address(keeper))), keeper.id().toString());
  }

  @Test
  void aGatewayRemembersAKeeperThatHasStopped() throws IOException {
    Peer gateway = backend.start(gateway());
    Peer keeper = backend.start(keeper(directory.resolve("store"), TOPIC).seeds(address(gateway)));
    done(topicAt(gateway).durable().status());
    done(keeper.stop());
    var unused = subscribe(gateway, TOPIC);

    assertEventStays(gateway, "kaiku.uplink.serve.live-topics");
  }

  @Test
  void aQueueGroupAtTheGatewayDoesNotConfirmAnEvent() throws IOException {
    Peer gateway = backend.start(gateway());
    var unused = topicAt(gateway).consumer().group("workers").start(message -> {});
    done(gateway.topic(TOPIC).ready(0, Backend.MINUTE));

    assertEventStays(gateway, "queue groups");
  }

  @Test
  void anEventWaitsUntilAQueueGroupIsNotTheOnlySubscriber() throws Exception {
    Peer worker = backend.start(Backend.peer());
    var unused = topicAt(worker).consumer().group("workers").start(message -> {});
    Peer gateway = backend.start(gateway().seeds(address(worker)));
    done(gateway.topic(TOPIC).ready(1, Backend.MINUTE));
    assertEventStays(gateway, "queue groups");

    BlockingQueue<String> inbox = subscribe(worker, TOPIC);
    // The worker sends its offer to a new gateway in its current state.
    done(gateway.stop());
    Peer next = backend.start(gateway().seeds(address(worker)));
    done(next.topic(TOPIC).ready(1, Backend.MINUTE));
    try (Leaf leaf = leaf(directory.resolve("leaf"), next).open()) {
      leaf.sync();
    }

    assertThat(take(inbox, 1)).containsExactly("21.5");
  }
}
