package io.kaiku.leaf;

import static io.kaiku.leaf.Backend.address;
import static io.kaiku.leaf.Backend.leaf;
import static io.kaiku.leaf.Backend.server;
import static io.kaiku.leaf.Backend.take;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The events of leaves and of devices with an uplink reach queue groups and subscriptions, with
 * their keys and authors.
 */
class DeviceDeliveryTest {
  private static final String TOPIC = "readings";

  @AutoClose private final Backend backend = new Backend();
  private final BlockingQueue<String> inbox = new LinkedBlockingQueue<>();
  @TempDir private Path directory;

  private static EventTopic<String> topicAt(Peer peer) {
    return EventBus.of(peer).topic(TOPIC, Codec.utf8());
  }

  private static String describe(Message<String> event) {
    return event.from() + " " + event.key() + " " + event.value();
  }

  private static List<String> replay(Peer peer) {
    List<String> events = new CopyOnWriteArrayList<>();
    Wait.value(
        topicAt(peer)
            .durable()
            .replay(Start.beginning())
            .forEach(event -> events.add(describe(event))));
    return events;
  }

  private PeerBuilder orderedKeeper() {
    return server().keepOrdered(TOPIC).config(Backend.storeIn(directory.resolve("store")));
  }

  private Peer device(Peer... relays) {
    return backend.start(
        Backend.peer()
            .listen()
            .uplink(Stream.of(relays).map(Backend::address).toArray(String[]::new)));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aServerThatHasJustStartedConfirmsWhatAnotherKeeperHasStored(boolean isOrdered)
      throws Exception {
    Peer keeper =
        backend.start(
            isOrdered ? orderedKeeper() : Backend.keeper(directory.resolve("store"), TOPIC));
    BlockingQueue<String> live = Backend.subscribe(keeper, TOPIC);
    Peer server = backend.start(server().seeds(address(keeper)));
    Peer device = device(server);
    List<String> expected;
    try (Leaf leaf = leaf(directory.resolve("leaf"), server).open()) {
      leaf.publish(TOPIC, "boiler", "21.5");
      leaf.publish(TOPIC, "22.0");
      leaf.sync();
      Wait.value(topicAt(device).publish("7", Meta.key("pump")));
      expected = List.of(leaf.id() + " boiler 21.5", leaf.id() + "  22.0", device.id() + " pump 7");
    }
    var unused =
        topicAt(keeper)
            .durable()
            .consumer("meter")
            .from(Start.beginning())
            .start(event -> inbox.add(describe(event)));

    assertThat(replay(keeper)).isEqualTo(expected);
    assertThat(take(inbox, 3)).containsExactlyInAnyOrderElementsOf(expected);
    assertThat(take(live, 3)).containsExactly("21.5", "22.0", "7");
  }

  /**
   * The copies of the files stand for confirmations that were lost. The restart empties the
   * keeper's memory.
   */
  @Test
  void aLeafThatRepeatsItsOutboxAfterTheWindowStoresEachEventOnce() throws Exception {
    PeerBuilder builder =
        orderedKeeper()
            .dataFolder(directory.resolve("keeper"))
            .config("durable.topic.deduplication-window = 1ms");
    Peer first = backend.start(builder);
    Path outbox = directory.resolve("leaf/outbox");
    List<byte[]> files = new ArrayList<>();
    try (Leaf leaf = leaf(directory.resolve("leaf"), first).open()) {
      for (int number = 1; number <= 3; number++) {
        leaf.publish(TOPIC, "same");
        files.add(Files.readAllBytes(outbox.resolve("" + number)));
      }
      leaf.sync();
    }
    DurableTopic<String> probe = topicAt(first).durable();
    // The window has passed when an ID is stored for the second time.
    for (int stored = 0; stored < 2; ) {
      stored +=
          Wait.value(probe.publish("probe", Meta.none().eventId("probe"))).duplicate() ? 0 : 1;
    }
    Wait.value(first.stop());
    for (int number = 1; number <= 3; number++) {
      Files.write(outbox.resolve("" + number), files.get(number - 1));
    }

    Peer second = backend.start(builder);
    try (Leaf leaf = leaf(directory.resolve("leaf"), second).open()) {
      leaf.publish(TOPIC, "same");
      assertThat(leaf.pending()).isEqualTo(4);
      leaf.sync();
    }

    assertThat(replay(second)).filteredOn(event -> event.endsWith("same")).hasSize(4);
  }

  @Test
  void aDeviceThatFailsOverStoresEachEventOnce() {
    Peer keeper = backend.start(orderedKeeper());
    Peer relay = backend.start(server().seeds(address(keeper)));
    Peer device = device(relay, keeper);
    var results =
        IntStream.range(0, 200).mapToObj(number -> topicAt(device).publish("" + number)).toList();
    Wait.value(results.get(20));
    Wait.value(relay.stop());
    results.forEach(Wait::value);

    assertThat(replay(keeper))
        .containsExactlyInAnyOrderElementsOf(
            IntStream.range(0, 200).mapToObj(number -> device.id() + "  " + number).toList());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aQueueGroupHandlesEachEventOnce(boolean besideASubscriber) throws Exception {
    Peer first = backend.start(Backend.peer());
    Peer second = backend.start(Backend.peer().seeds(address(first)));
    BlockingQueue<String> authors = new LinkedBlockingQueue<>();
    for (Peer worker : List.of(first, second)) {
      if (besideASubscriber) {
        var unused = topicAt(worker).subscribe(event -> authors.add(event.from()));
      }
      Wait.value(
          topicAt(worker)
              .consumer()
              .group("workers")
              .start(event -> inbox.add(describe(event)))
              .ready());
    }
    Peer server = backend.start(server().seeds(address(first), address(second)));
    Wait.value(server.topic(TOPIC).ready(2, Backend.MINUTE));
    Peer device = device(server);
    List<String> expected = new ArrayList<>();
    try (Leaf leaf = leaf(directory.resolve("leaf"), server).open()) {
      for (int number = 0; number < 20; number++) {
        leaf.publish(TOPIC, "k" + number, "" + number);
        Wait.value(topicAt(device).publish("" + number));
        expected.addAll(
            List.of(leaf.id() + " k" + number + " " + number, device.id() + "  " + number));
      }
      leaf.sync();

      assertThat(take(inbox, 40)).containsExactlyInAnyOrderElementsOf(expected);
      if (besideASubscriber) {
        assertThat(take(authors, 80)).containsOnly(leaf.id().toString(), device.id().toString());
      }
    }
  }

  @Test
  void aFilterBySubjectAtTheRelayReceivesTheEventOfADevice() throws Exception {
    Peer relay = backend.start(server());
    var unused =
        topicAt(relay)
            .consumer()
            .subject("eu.*")
            .start(event -> inbox.add(describe(event) + event.headers().get("unit")));
    Wait.value(relay.topic(TOPIC).ready(0, Backend.MINUTE));
    Peer device = device(relay);

    Wait.value(topicAt(device).publish("70", Meta.none().subject("us.heat")));
    Wait.value(
        topicAt(device).publish("21", Meta.key("boiler").subject("eu.heat").header("unit", "C")));

    assertThat(take(inbox, 1)).containsExactly(device.id() + " boiler 21C");
  }

  @Test
  void consumersApplyTheirListToTheDevicesOfARelayWithoutOne() throws Exception {
    Peer relay = backend.start(server());
    Peer listed = device(relay);
    Peer service =
        backend.start(
            Backend.peer()
                .seeds(address(relay))
                .config(
                    "streams.topics.readings.publishers = " + List.of(relay.id(), listed.id())));
    var unused =
        topicAt(service).consumer().group("workers").start(event -> inbox.add(event.value()));
    Wait.value(relay.topic(TOPIC).ready(1, Backend.MINUTE));

    Wait.value(topicAt(device(relay)).publish("unlisted", Meta.key("boiler")));
    Wait.value(topicAt(listed).publish("listed", Meta.key("boiler")));

    assertThat(take(inbox, 1)).containsExactly("listed");
  }

  @Test
  void anEventThatTheHeadersMakeTooLargeIsRejectedAndItsKeyGoesOn() throws Exception {
    Peer keeper = backend.start(orderedKeeper().config("gossipsub.topic.max-data-bytes = 1000"));
    try (Leaf leaf =
        leaf(directory.resolve("leaf"), keeper)
            .onRejected((topic, payload, reason) -> inbox.add(reason))
            .open()) {
      leaf.publish(TOPIC, "boiler", new byte[990]);
      for (int number = 0; number < 100; number++) {
        leaf.publish(TOPIC, "boiler", "" + number);
      }
      leaf.sync();

      assertThat(inbox).singleElement().asString().contains("the topic allows 1000");
      assertThat(replay(keeper))
          .isEqualTo(
              IntStream.range(0, 100).mapToObj(number -> leaf.id() + " boiler " + number).toList());
    }
  }

  @Test
  void aServiceThatCopiesTheHeadersOfADeviceIsTheAuthor() {
    Peer keeper = backend.start(orderedKeeper());
    Peer device = device(keeper);
    DurableTopic<String> topic = topicAt(keeper).durable();
    Wait.value(topicAt(device).publish("21"));
    Wait.value(
        topic
            .replay(Start.beginning())
            .forEach(
                event ->
                    Wait.value(
                        topic.publish("99", Meta.none().headers(event.headers()).eventId("")))));

    assertThat(replay(keeper)).containsExactly(device.id() + "  21", keeper.id() + "  99");
  }
}
