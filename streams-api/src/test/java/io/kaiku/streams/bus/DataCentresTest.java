package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Three data centres with two peers each, all of which start with the same single seed. */
class DataCentresTest {
  private static final int EVENTS = 100;

  private final Map<EventBus, Collection<Event<String>>> received = new LinkedHashMap<>();
  private TestBuses network;
  private List<EventBus> buses;

  @BeforeEach
  void start() {
    network = new TestBuses();
    buses = new ArrayList<>();
    buses.add(network.onLoopback("eu", ""));
    String seed = TestBuses.hostAndPort(buses.getFirst());
    for (String dataCentre : List.of("eu", "us", "us", "ap", "ap")) {
      buses.add(network.onLoopback(dataCentre, "", seed));
    }
    for (EventBus bus : buses) {
      Collection<Event<String>> events = new ConcurrentLinkedQueue<>();
      received.put(bus, events);
      var unused = bus.topic("news", Codec.utf8()).subscribe(events::add);
    }
  }

  @AfterEach
  void stop() {
    buses.forEach(EventBus::close);
    network.close();
  }

  @Test
  void oneSeedIsEnoughAndMayStop() {
    awaitFullMesh(5);
    publishEverywhere("with seed");
    assertAllReceived(buses, "with seed");

    EventBus seed = buses.removeFirst();
    seed.close();
    for (EventBus bus : buses) {
      Wait.until(
          "the seed is gone",
          () -> !bus.topic("news", Codec.utf8()).raw().peers().peers().contains(seed.peer().id()));
    }
    publishEverywhere("without seed");
    assertAllReceived(buses, "without seed");
  }

  /** Waits until all peers are connected to each other and know each other's data centre. */
  private void awaitFullMesh(int others) {
    for (EventBus bus : buses) {
      Wait.value(bus.topic("news", Codec.utf8()).ready(others, Wait.TIMEOUT));
      for (EventBus other : buses) {
        Wait.until(
            "the data centre is known",
            () -> other == bus || !bus.peer().dataCentre(other.peer().id()).isEmpty());
      }
    }
  }

  private void publishEverywhere(String text) {
    for (EventBus bus : buses) {
      EventTopic<String> topic = bus.topic("news", Codec.utf8());
      int firstHop = bus == buses.getFirst() && buses.size() == 5 ? 2 : 3;
      Wait.until(
          "one copy goes into each other data centre",
          () -> {
            Published probe = Wait.value(topic.publish("probe"));
            return probe.received().size() + probe.sent().size() == firstHop;
          });
      Set<String> acknowledged = new HashSet<>();
      for (int i = 0; i < EVENTS; i++) {
        Published published = Wait.value(topic.publish(text + " " + i));
        assertThat(
                published.received().size()
                    + published.sent().size()) // sent() holds the peers that acknowledge late.
            .as("its neighbour, and one in each other data centre")
            .isGreaterThanOrEqualTo(firstHop);
        acknowledged.addAll(published.dataCentres());
      }
      assertThat(acknowledged).contains("us", "ap");
    }
  }

  private void assertAllReceived(List<EventBus> alive, String text) {
    for (EventBus reader : alive) {
      for (EventBus writer : alive) {
        if (reader != writer) {
          Wait.until("all of " + text, () -> eventsOf(reader, writer, text).size() >= EVENTS);
          assertThat(eventsOf(reader, writer, text))
              .containsExactlyInAnyOrderElementsOf(
                  IntStream.range(0, EVENTS).mapToObj(i -> text + " " + i).toList());
        }
      }
    }
  }

  /**
   * Returns the events that a reader has received from a writer. Different paths may reorder them.
   */
  private List<String> eventsOf(EventBus reader, EventBus writer, String text) {
    return received.get(reader).stream()
        .filter(event -> event.from().equals(writer.id()) && event.value().startsWith(text))
        .map(Event::value)
        .toList();
  }
}
