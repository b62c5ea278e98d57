package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.replay;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * A lone keeper whose topics have the default retention or a stated {@code max-age}, for each way
 * to define a topic. Each topic has events that a subscription has not handled.
 */
record RetentionSample(Path directory) implements Samples.Sample {
  private static final String SETTINGS =
      """
      kaiku.durable {
        catalogue.enabled = on
        topics {
          settings-week { order = topic, max-age = 7d }
          settings-month { order = topic, max-age = 30d }
          publisher-order-week { max-age = 7d }
        }
      }
      """;
  private static final List<String> KEPT =
      List.of(
          "keep-default",
          "settings-week",
          "settings-month",
          "publisher-order-week",
          "publisher-order-default");
  private static final List<String> TOPICS =
      Stream.concat(
              KEPT.stream(),
              Stream.of(
                  "keep-ordered-default", "declared-default", "declared-week", "declared-month"))
          .toList();

  @Override
  public void write() {
    try (EventBus keeper = start()) {
      for (TopicDefinition topic :
          List.of(
              TopicDefinition.of("declared-default"),
              TopicDefinition.of("declared-week").withMaxAge(Duration.ofDays(7)),
              TopicDefinition.of("declared-month").withMaxAge(Duration.ofDays(30)))) {
        await(keeper.catalogue().declare(topic));
      }
      for (String name : TOPICS) {
        DurableTopic<String> topic = keeper.topic(name, Codec.utf8()).durable();
        await(topic.publish("first"));
        await(topic.publish("second"));
        await(topic.createSubscription("audit", Start.beginning()));
      }
    }
  }

  @Override
  public void read() throws Exception {
    try (EventBus keeper = start()) {
      // A lone keeper converts publisher order soon after its start, but release 1.2 never does.
      long giveUpNanos = System.nanoTime() + Duration.ofSeconds(30).toNanos();
      for (String name : TOPICS) {
        DurableTopic<String> topic = keeper.topic(name, Codec.utf8()).durable();
        Probes.awaitUntil(
            () -> await(topic.status()).ordered() || System.nanoTime() - giveUpNanos > 0);
        found(name, "events", replay(topic).stream().map(Message::value).toList());
        LogStatus status = await(topic.status());
        found(name, "ordered", status.ordered());
        found(name, "max-age", status.maxAge());
        status.subscriptions().forEach(one -> found(name, "lag of", one.name(), one.lag()));
      }
    }
  }

  private EventBus start() {
    return EventBus.builder()
        .listen("/memory/0")
        .dataFolder(directory)
        .config(SETTINGS)
        .keep(KEPT.toArray(String[]::new))
        .keepOrdered("keep-ordered-default")
        .startBlocking();
  }
}
