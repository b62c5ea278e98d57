package io.kaiku.leaf;

import static io.kaiku.leaf.Backend.address;
import static io.kaiku.leaf.Backend.keeper;
import static io.kaiku.leaf.Backend.leaf;
import static io.kaiku.leaf.Backend.server;
import static io.kaiku.leaf.Backend.subscribe;
import static io.kaiku.leaf.Backend.take;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An uplink server does not confirm an event that the consumers of its topic would never receive.
 */
class LeafConfirmationTest {
  private static final String TOPIC = "readings";

  @AutoClose private final Backend backend = new Backend();
  @TempDir private Path directory;

  private static EventTopic<String> topicAt(Peer peer) {
    return EventBus.of(peer).topic(TOPIC, Codec.utf8());
  }

  /** The handler for rejected events shows that the event is not removed as an invalid one. */
  private void assertEventStays(Peer server, String cause) throws IOException {
    try (Leaf leaf =
        leaf(directory.resolve("leaf"), server).onRejected((topic, event, why) -> {}).open()) {
      leaf.publish(TOPIC, "21.5");
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining(cause);
      assertThat(leaf.pending()).isEqualTo(1);
    }
  }

  @Test
  void aServerPublishesOnAKeptTopicThatItsSettingsExempt() throws Exception {
    Peer server =
        backend.start(
            keeper(directory.resolve("store"), TOPIC)
                .config("uplink.serve.live-topics = [readings]"));
    BlockingQueue<String> inbox = subscribe(server, TOPIC);
    try (Leaf leaf = leaf(directory.resolve("leaf"), server).open()) {
      leaf.publish(TOPIC, "21.5");
      leaf.sync();
    }

    assertThat(take(inbox, 1)).containsExactly("21.5");
  }

  @Test
  void aServerRemembersAKeeperThatHasStopped() throws IOException {
    Peer server = backend.start(server());
    Peer keeper = backend.start(keeper(directory.resolve("store"), TOPIC).seeds(address(server)));
    Wait.value(topicAt(server).durable().status());
    Wait.value(keeper.stop());
    var unused = subscribe(server, TOPIC);

    assertEventStays(server, keeper.id().toString());
  }

  @Test
  void anEventStaysIfOnlyAQueueGroupSubscribesAndTheServerMayNotPublish() throws IOException {
    PeerId leaf;
    try (Leaf first = leaf(directory.resolve("leaf"), backend.start(server())).open()) {
      leaf = first.id();
    }
    Peer server =
        backend.start(server().config("streams.topics.readings.publishers = [\"" + leaf + "\"]"));
    var unused = topicAt(server).consumer().group("workers").start(message -> {});
    Wait.value(server.topic(TOPIC).ready(0, Backend.MINUTE));

    assertEventStays(server, "the uplink server may not publish it");
  }

  @Test
  void aListedServerCannotStoreTheEventOfAnUnlistedLeaf() throws IOException {
    Peer server =
        backend.start(server().keepOrdered().config(Backend.storeIn(directory.resolve("store"))));
    Wait.value(
        EventBus.of(server)
            .catalogue()
            .declare(TopicDefinition.of(TOPIC).withPublishers(Set.of(server.id()))));

    assertEventStays(server, "the uplink server does not list");

    try (Leaf leaf = leaf(directory.resolve("leaf"), server).open()) {
      Wait.value(
          EventBus.of(server)
              .catalogue()
              .change(TOPIC, topic -> topic.withPublishers(Set.of(server.id(), leaf.id()))));
      leaf.sync();
      assertThat(leaf.pending()).isZero();
    }
  }

  @Test
  void aServerWithoutTheListInAKeepersCodeStoresNothing() throws IOException {
    Peer keeper = backend.start(keeper(directory.resolve("store"), TOPIC));
    Peer server = backend.start(server().seeds(address(keeper)));
    var unused =
        keeper.topic(TOPIC, TopicRules.signed().withPublishers(Set.of(server.id()))).join();

    assertEventStays(server, "the uplink server does not list");
  }
}
