package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A publisher that does not wait for results, and is faster than signature verification. */
class PublishBurstTest {
  private static final int EVENTS = 8_000;

  private TestBuses network;
  private EventBus publisher;
  private EventBus subscriber;

  @BeforeEach
  void start() {
    network = new TestBuses();
    publisher = network.onLoopback("eu", "");
    subscriber = network.onLoopback("us", "", TestBuses.hostAndPort(publisher));
  }

  @AfterEach
  void stop() {
    subscriber.close();
    publisher.close();
    network.close();
  }

  @Test
  void allEventsArriveInOrder() {
    Collection<String> received = new ConcurrentLinkedQueue<>();
    subscriber.topic("burst", Codec.utf8()).subscribe(event -> received.add(event.value()));
    EventTopic<String> topic = publisher.topic("burst", Codec.utf8());
    List<CompletionStage<Published>> published = new ArrayList<>();
    for (int i = 0; i < EVENTS; i++) {
      published.add(topic.publish("event " + i));
    }

    published.forEach(Wait::value);
    Wait.until("all events", () -> received.size() >= EVENTS);
    assertThat(received)
        .containsExactlyElementsOf(IntStream.range(0, EVENTS).mapToObj(i -> "event " + i).toList());
  }
}
