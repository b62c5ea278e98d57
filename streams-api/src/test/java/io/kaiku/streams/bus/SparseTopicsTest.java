package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests topics with few subscribers, in a network where most peers are not neighbours. */
class SparseTopicsTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final String FEW_CONNECTIONS = "kaiku.peers.target-degree = 4\n";
  private static final List<String> SITES = List.of("eu", "us");
  private static final List<EventBus> SERVICES = new ArrayList<>();

  @BeforeAll
  static void startNetwork() {
    SERVICES.add(BUSES.start("eu", FEW_CONNECTIONS));
    for (int i = 1; i < 16; i++) {
      SERVICES.add(BUSES.start(SITES.get(i % 2), FEW_CONNECTIONS, SERVICES.getLast()));
    }
  }

  @Test
  void aLoneSubscriberReceivesTheFirstEventOfEveryService() {
    Queue<String> received = subscribe(SERVICES.getLast(), "invoices");

    List<String> published = publishFromAll("invoices");

    Wait.until("all events have arrived", () -> received.size() >= published.size());
    assertThat(received).containsExactlyInAnyOrderElementsOf(published);
  }

  @Test
  void subscribersThatAreNoNeighboursAllReceiveEveryEvent() {
    List<Queue<String>> received =
        IntStream.of(0, 5, 8, 10, 15).mapToObj(i -> subscribe(SERVICES.get(i), "prices")).toList();

    List<String> published = publishFromAll("prices");

    for (Queue<String> events : received) {
      Wait.until("all events have arrived", () -> events.size() >= published.size());
      assertThat(events).containsExactlyInAnyOrderElementsOf(published);
    }
  }

  @Test
  void theResultOfAShortLivedPublisherWaitsForADistantSubscriber() {
    EventBus subscriber = SERVICES.get(14);
    Queue<String> received = subscribe(subscriber, "audit");
    EventBus job = BUSES.start("us", FEW_CONNECTIONS + TestBuses.ACKNOWLEDGEMENTS, SERVICES.get(1));
    var offers = job.peer().runtime().protocols().directory().index();
    Wait.until(
        "the job knows the subscription",
        () ->
            offers.subscribers().stream()
                .filter(offer -> offer.topics().mayContain(TopicFilter.Key.of("audit")))
                .anyMatch(offer -> offer.peer().equals(subscriber.peer().id())));

    var result = Wait.value(job.topic("audit", Codec.utf8()).publish("done"));
    Wait.value(job.stop());

    assertThat(result.received()).containsExactly(subscriber.peer().id().toString());
    Wait.until("the event has arrived", () -> received.contains("done"));
  }

  @Test
  void aSubscriberThatCannotBeDialedConnectsToThePublishers() {
    EventBusBuilder builder = EventBus.builder().dataCentre("eu").config(FEW_CONNECTIONS);
    builder.peer().system(BUSES.system()).listen();
    EventBus hidden = builder.startBlocking();
    try {
      assertThat(hidden.peer().addresses()).isEmpty();
      Wait.value(hidden.peer().connect(SERVICES.getFirst().peer().addresses().getFirst()));
      Queue<String> received = subscribe(hidden, "alerts");

      List<String> published = publishFromAll("alerts");

      Wait.until("all events have arrived", () -> received.size() >= published.size());
      assertThat(received).containsExactlyInAnyOrderElementsOf(published);
    } finally {
      Wait.value(hidden.stop());
    }
  }

  @Test
  void aRestrictedTopicIsFoundByItsListAndNotByItsName() {
    Identity readerKey = Identity.ed25519(Sha256.of(Bytes.utf8("reader")));
    Identity writerKey = Identity.ed25519(Sha256.of(Bytes.utf8("writer")));
    String lists =
        String.format(
            Locale.ROOT,
            "kaiku.streams.topics.salaries { subscribers = [\"%s\"], publishers = [\"%s\"] }",
            readerKey.peerId(),
            writerKey.peerId());
    try (EventBus reader = join(readerKey, lists, SERVICES.getFirst());
        EventBus writer = join(writerKey, lists, SERVICES.getLast())) {
      Queue<String> received = subscribe(reader, "salaries");

      Wait.value(writer.topic("salaries", Codec.utf8()).publish("raised"));

      Wait.until("the event has arrived", () -> received.contains("raised"));
      var directory = reader.peer().runtime().protocols().directory();
      Wait.until("the reader has an offer", () -> !directory.topics().isEmpty());
      assertThat(directory.topics().bits().hex())
          .as("only the key of all restricted topics")
          .isEqualTo("00000000000002040800500200002004");
    }
  }

  private static EventBus join(Identity identity, String settings, EventBus neighbour) {
    EventBusBuilder builder =
        EventBus.builder().listen("/memory/0").config(FEW_CONNECTIONS + settings);
    builder.peer().system(BUSES.system()).identity(identity);
    EventBus bus = builder.startBlocking();
    Wait.value(bus.peer().connect(neighbour.peer().addresses().getFirst()));
    return bus;
  }

  private static Queue<String> subscribe(EventBus bus, String topic) {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    Wait.value(
        bus.topic(topic, Codec.utf8())
            .consumer()
            .start(event -> received.add(event.value()))
            .ready());
    return received;
  }

  private static List<String> publishFromAll(String topic) {
    List<String> events = IntStream.range(0, SERVICES.size()).mapToObj(i -> "event " + i).toList();
    IntStream.range(0, SERVICES.size())
        .mapToObj(i -> SERVICES.get(i).topic(topic, Codec.utf8()).publish(events.get(i)))
        .toList()
        .forEach(Wait::value);
    return events;
  }
}
