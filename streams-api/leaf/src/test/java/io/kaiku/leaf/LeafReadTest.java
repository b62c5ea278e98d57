package io.kaiku.leaf;

import static io.kaiku.leaf.Backend.address;
import static io.kaiku.leaf.Backend.keeper;
import static io.kaiku.leaf.Backend.leaf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A leaf reads its subscription and its postbox from real keepers. */
class LeafReadTest {
  private static final String TOPIC = "commands";

  @AutoClose private final Backend backend = new Backend();
  private final List<String> handled = new ArrayList<>();
  @TempDir private Path directory;

  @Test
  void thePositionSurvivesARestartAndAFailedHandlerRepeatsOnlyItsEvent() throws IOException {
    Peer server = backend.start(keeper(directory.resolve("store"), TOPIC));
    List<String> stored = store(server, 0, 300);
    Leaf.Handler failing =
        event -> {
          if (event.text().equals("123")) {
            throw new IOException("the valve is stuck");
          }
          handled.add(event.text());
        };
    try (Leaf leaf = leaf(home(), server).subscribe(TOPIC, failing).open()) {
      assertThatIOException()
          .isThrownBy(leaf::sync)
          .withMessageContaining("reading commands: the handler has thrown")
          .havingCause()
          .withMessage("the valve is stuck");
    }
    assertThat(handled).isEqualTo(stored.subList(0, 123));

    try (Leaf leaf = leaf(home(), server).subscribe(TOPIC, this::handle).open()) {
      leaf.sync();
      leaf.sync();
      assertThat(handled).isEqualTo(stored);
      store(server, 300, 301);
      leaf.sync();
      assertThat(handled).hasSize(301).endsWith("300");
    }
  }

  @Test
  void theEventsOfALaterPublisherFollowThoseOfAnEarlierOne() throws IOException {
    Peer server = backend.start(keeper(directory.resolve("store"), TOPIC));
    List<String> stored = new ArrayList<>();
    for (int number = 0; number < 6; number++) {
      stored.addAll(store(server, number, number + 1));
    }
    stored.addAll(store(backend.start(Backend.peer().seeds(Backend.address(server))), 6, 7));

    try (Leaf leaf = leaf(home(), server).subscribe(TOPIC, this::handle).open()) {
      leaf.sync();
    }

    assertThat(handled).isEqualTo(stored);
  }

  @Test
  void anOrderedTopicAndPostboxHaveOffsetsAndNoDuplicates() throws IOException {
    Peer server =
        backend.start(keeper(directory.resolve("store")).keepOrdered(TOPIC, "notes.postbox"));
    EventBus bus = EventBus.of(server);
    List<LeafEvent> events = new ArrayList<>();

    try (Leaf leaf =
        leaf(home(), server).subscribe(TOPIC, events::add).postbox("notes", events::add).open()) {
      leaf.sync();
      for (String text : List.of("open", "open", "close", "close")) {
        Meta meta = Meta.none().eventId(text);
        Wait.value(bus.topic(TOPIC, Codec.utf8()).durable().publish(text, meta));
        Wait.value(bus.postbox("notes", Codec.utf8()).send(leaf.id().toString(), text, meta));
      }
      leaf.sync();
      leaf.sync();
    }

    assertThat(events)
        .map(event -> event.offset() + " " + event.text())
        .containsExactly("1 open", "3 close", "1 open", "3 close");
    assertThat(events).map(LeafEvent::from).containsOnly(server.id());
  }

  @Test
  void aMessageOfThePostboxIsAnsweredInTheSameSync() throws Exception {
    Peer server = backend.start(keeper(directory.resolve("store"), "notes.postbox"));
    BlockingQueue<String> replies = Backend.subscribe(server, "replies");
    var self = new AtomicReference<Leaf>();
    List<LeafEvent> events = new ArrayList<>();
    Leaf.Handler reply =
        event -> {
          events.add(event);
          self.get().publish("replies", "done: " + event.text());
          assertThatIllegalStateException().isThrownBy(self.get()::sync);
        };
    try (Leaf leaf = leaf(home(), server).postbox("notes", reply).open()) {
      self.set(leaf);
      leaf.sync();
      Wait.value(
          EventBus.of(server)
              .postbox("notes", Codec.utf8())
              .send(leaf.id().toString(), "open", Meta.key("valve").header("Until", "noon")));
      leaf.sync();
    }
    assertThat(Backend.take(replies, 1)).containsExactly("done: open");
    assertThat(events)
        .singleElement()
        .extracting(LeafEvent::from, LeafEvent::key, event -> event.headers().get("until"))
        .containsExactly(server.id(), "valve", "noon");
  }

  @Test
  void anEventIsCommittedAlthoughItsHandlerHasOutlastedTheConnection() throws IOException {
    Peer server = backend.start(keeper(directory.resolve("store"), TOPIC));
    store(server, 0, 1);
    var self = new AtomicReference<Leaf>();
    Leaf.Handler slow =
        event -> {
          server.disconnect(self.get().id());
          handle(event);
        };
    try (Leaf leaf = leaf(home(), server).subscribe(TOPIC, slow).open()) {
      self.set(leaf);
      leaf.sync();
      leaf.sync();
    }
    assertThat(handled).containsExactly("0");
  }

  @Test
  @Tag("long")
  void aKeeperGroupNeedsAMajorityOfItsKeepersAmongTheServers() throws IOException {
    List<Identity> keys =
        IntStream.range(0, 2)
            .mapToObj(at -> Identity.ed25519(Bytes.utf8(String.valueOf(at).repeat(32))))
            .toList();
    String manifest =
        "durable.topic { delay-leases = off, keepers = "
            + keys.stream().map(key -> "\"" + key.peerId() + "\"").toList()
            + " }";
    List<Peer> keepers = new ArrayList<>();
    List<String> ids = keys.stream().map(key -> key.peerId().toString()).toList();
    StoppedKeepers.found(new StoppedKeepers.Place(directory.resolve(ids.getFirst()), ""), ids, "");
    for (Identity key : keys) {
      keepers.add(
          backend.start(
              keeper(directory.resolve(key.peerId().toString()), TOPIC)
                  .identity(key)
                  .config(manifest)
                  .seeds(keepers.stream().map(Backend::address).toArray(String[]::new))));
    }
    List<String> stored = store(keepers.getLast(), 0, 20);

    try (Leaf leaf = leaf(home(), keepers.getFirst()).subscribe(TOPIC, this::handle).open()) {
      assertThatIOException()
          .isThrownBy(leaf::sync)
          .withMessageContaining(
              keepers.getLast().id() + ": it is not among the leaf's uplink servers");
    }
    LeafBuilder both = Leaf.builder(home()).timeout(Backend.MINUTE).subscribe(TOPIC, this::handle);
    try (Leaf leaf = both.gateways(address(keepers.get(0)), address(keepers.get(1))).open()) {
      while (handled.size() < stored.size()) { // keepers learn what is stable after the publisher
        leaf.sync();
      }
      leaf.sync();
    }
    assertThat(handled).isEqualTo(stored);
  }

  @Test
  void aTopicThatIsNotKeptOrNotAllowedFailsWithItsCause() throws IOException {
    Peer server =
        backend.start(
            keeper(directory.resolve("store"), TOPIC).config("durable.topic.readers = []"));
    try (Leaf leaf =
        leaf(home(), server)
            .subscribe("typo", this::handle)
            .subscribe(TOPIC, this::handle)
            .open()) {
      assertThatIOException()
          .isThrownBy(leaf::sync)
          .withMessageContainingAll("--keep typo", "not on the topic's access list");
    }
    Peer plain = backend.start(Backend.server());
    try (Leaf leaf = leaf(home(), plain).subscribe(TOPIC, this::handle).open()) {
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining("--keep commands");
    }
  }

  private Path home() {
    return directory.resolve("leaf");
  }

  private void handle(LeafEvent event) {
    handled.add(event.text());
  }

  private static List<String> store(Peer publisher, int from, int to) {
    DurableTopic<String> topic = EventBus.of(publisher).topic(TOPIC, Codec.utf8()).durable();
    List<String> events = IntStream.range(from, to).mapToObj(String::valueOf).toList();
    events.stream().map(topic::publish).toList().forEach(Wait::value);
    return events;
  }
}
