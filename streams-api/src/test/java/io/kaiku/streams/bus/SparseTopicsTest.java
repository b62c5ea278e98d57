package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.access.PeerAccess;
import io.kaiku.streams.testing.MemoryBuses;
import io.kaiku.streams.testing.Poll;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests topics with few subscribers, in a network where most peers are not neighbours. */
class SparseTopicsTest {
  private static final MemoryBuses BUSES = new MemoryBuses();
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

  @AfterAll
  static void stopNetwork() {
    BUSES.close();
  }

  @Test
  void aLoneSubscriberReceivesTheFirstEventOfEveryService() {
    Queue<String> received = subscribe(SERVICES.getLast(), "invoices");

    List<String> published = publishFromAll("invoices");

    Poll.until("all events have arrived", () -> received.size() >= published.size());
    assertThat(received).containsExactlyInAnyOrderElementsOf(published);
  }

  @Test
  void subscribersThatAreNoNeighboursAllReceiveEveryEvent() {
    List<Queue<String>> received =
        IntStream.of(0, 5, 8, 10, 15).mapToObj(i -> subscribe(SERVICES.get(i), "prices")).toList();

    List<String> published = publishFromAll("prices");

    for (Queue<String> events : received) {
      Poll.until("all events have arrived", () -> events.size() >= published.size());
      assertThat(events).containsExactlyInAnyOrderElementsOf(published);
    }
  }

  @Test
  void theResultOfAShortLivedPublisherWaitsForADistantSubscriber() {
    EventBus subscriber = SERVICES.get(14);
    Queue<String> received = subscribe(subscriber, "audit");
    EventBus job = BUSES.start("us", FEW_CONNECTIONS, SERVICES.get(1));
    var offers = PeerAccess.runtimeOf(job.peer()).protocols().directory().index();
    Poll.until(
        "the job knows the subscription",
        () ->
            offers.subscribers().stream()
                .anyMatch(offer -> offer.peer().equals(subscriber.peer().id())));

    var result = Poll.done(job.topic("audit", Codec.utf8()).publish("done"));
    Poll.done(job.stop());

    assertThat(result.received()).containsExactly(subscriber.peer().id().toString());
    Poll.until("the event has arrived", () -> received.contains("done"));
  }

  private static Queue<String> subscribe(EventBus bus, String topic) {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    Poll.done(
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
        .forEach(Poll::done);
    return events;
  }
}
