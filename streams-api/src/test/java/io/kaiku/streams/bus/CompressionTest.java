package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Counts the bytes of real connections within and between data centres. */
class CompressionTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  private static final String COMPRESSED = "gossipsub.topic.compression = on\n";
  private static final String EVENT = "{\"status\":\"paid\"}".repeat(20_000);

  private static long bytesSent(EventBus from, EventBus to) {
    return from
        .peer()
        .runtime()
        .handle()
        .swarm()
        .peer(to.peer().id())
        .orElseThrow()
        .connections()
        .stream()
        .mapToLong(connection -> connection.stats().bytesOut())
        .sum();
  }

  private static long bytesOfALiveEvent(EventBus from, EventBus to, String name, TopicRules rules) {
    var received = new CompletableFuture<String>();
    var unused =
        to.topic(name, Codec.utf8())
            .subscribe(
                event -> {
                  if (!event.value().isEmpty()) {
                    received.complete(event.value());
                  }
                });
    EventTopic<String> topic = from.topic(name, Codec.utf8(), rules);
    Wait.value(topic.ready());
    Wait.until(
        "the link has had an acknowledgement",
        () -> !Wait.value(topic.publish("")).received().isEmpty());
    long before = bytesSent(from, to);
    Wait.value(topic.publish(EVENT));
    assertThat(Wait.value(received)).isEqualTo(EVENT);
    return bytesSent(from, to) - before;
  }

  @Test
  void liveEventsAreCompressedBetweenDataCentresOnlyIfThatIsTurnedOn() {
    EventBus eu = BUSES.start("eu", COMPRESSED + "streams.topics.secrets.compression = off");
    EventBus near = BUSES.start("eu", "", eu);
    EventBus us = BUSES.start("us", "", eu);
    TopicRules usual = TopicRules.signed();

    assertThat(bytesOfALiveEvent(eu, us, "orders", usual)).isLessThan(EVENT.length() / 10);
    assertThat(
            List.of(
                bytesOfALiveEvent(eu, near, "local", usual),
                bytesOfALiveEvent(eu, us, "secrets", usual),
                bytesOfALiveEvent(eu, us, "rules", usual.withSettings("compression = off")),
                bytesOfALiveEvent(us, eu, "back", usual)))
        .allMatch(bytes -> bytes > EVENT.length());
  }

  @Test
  void durableEventsAreCompressedToAndFromAKeeper(@TempDir Path directory) {
    EventBus keeper = BUSES.start("eu", COMPRESSED + Orders.keptIn(directory));
    EventBus client = BUSES.start("us", COMPRESSED, keeper);
    DurableTopic<String> orders = client.topic("orders", Codec.utf8()).durable();
    List<String> received = new CopyOnWriteArrayList<>();
    Wait.value(orders.consumer("billing").start(message -> received.add(message.value())).ready());

    for (int i = 0; i < 10; i++) {
      Wait.value(orders.publish(EVENT));
    }

    Wait.until("all events arrive", () -> received.size() == 10);
    assertThat(received).containsOnly(EVENT);
    assertThat(List.of(bytesSent(client, keeper), bytesSent(keeper, client)))
        .allMatch(bytes -> bytes < 5L * EVENT.length());
    Wait.value(client.stop());
    Wait.value(keeper.stop());
  }
}
