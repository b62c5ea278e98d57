package io.kaiku.examples;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Verdict;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.javadsl.Source;

/** The snippets of the manual's pages on the event bus and on embedding it. */
final class BusRecipes {
  record Order(String id, long cents) {}

  private BusRecipes() {}

  static EventBus start(String listen, String... seeds) {
    EventBus bus =
        EventBus.builder()
            .network("shop")
            .dataCentre("eu")
            .listen(listen) // such as "0.0.0.0:4001"
            .seeds(seeds) // such as "orders.example.org:4001"
            .startBlocking();
    return bus;
  }

  static EventBusBuilder configure() {
    EventBusBuilder builder =
        EventBus.builder()
            .config("kaiku.node.name = eu-1")
            .config("kaiku.streams.publish.max-block = 1s");
    return builder;
  }

  static EventBusBuilder restrict(Path secrets) {
    return EventBus.builder()
        .keyFile(secrets.resolve("eu-1.key"))
        .networkKeyFile(secrets.resolve("network.key"))
        .membersFile(secrets.resolve("members"));
  }

  static EventBus startIn(ActorSystem<?> system, String listen) {
    EventBusBuilder builder = EventBus.builder().listen(listen);
    builder.peer().system(system);
    EventBus bus = builder.startBlocking();
    return bus;
  }

  static CompletionStage<Boolean> publish(EventBus bus) {
    EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));

    CompletionStage<Boolean> acknowledged =
        orders.publish(new Order("42", 1_999)).thenApply(result -> !result.received().isEmpty());
    return acknowledged;
  }

  static Subscription subscribe(EventTopic<Order> orders, Consumer<Order> ship) {
    Subscription subscription = orders.consumer().start(message -> ship.accept(message.value()));
    return subscription;
  }

  static void subscribeWithRetries(EventTopic<Order> orders, Consumer<Order> ship) {
    orders
        .consumer()
        .concurrency(100)
        .retry(3, Duration.ofMillis(200))
        .timeout(Duration.ofSeconds(5))
        .start(message -> ship.accept(message.value()));
  }

  static Subscription publishAndConsumeWithMeta(
      EventTopic<Order> orders, Order order, BiConsumer<String, Order> ship) {
    Subscription placed =
        orders
            .consumer()
            .subject("*.placed") // Matches eu.placed, but not eu.paid.
            .start(message -> ship.accept(message.key(), message.value()));

    Meta meta = Meta.key(order.id()).subject("eu.placed").header("tenant", "acme");
    orders.publish(order, meta).toCompletableFuture().join();
    return placed;
  }

  static Subscription subscribeWithGaps(
      EventTopic<Order> orders, Consumer<Order> updateCache, Runnable reloadCache) {
    Subscription subscription =
        orders
            .consumer()
            .buffer(Buffer.of(Overflow.DROP_OLDEST).withEvents(100))
            .onMissed(count -> reloadCache.run())
            .start(message -> updateCache.accept(message.value()));
    return subscription;
  }

  static Source<String, NotUsed> describe(EventTopic<Order> orders) {
    Source<String, NotUsed> lines =
        orders.consumer().source().map(message -> "order " + message.value().id());
    return lines;
  }

  static EventTopic<Order> validated(EventBus bus) {
    Codec<Order> codec = Codec.json(Order.class);
    TopicRules rules =
        TopicRules.signed()
            .withMaxBytes(4096)
            .withValidator(
                message -> CompletableFuture.completedStage(validate(codec, message.data())));
    EventTopic<Order> orders = bus.topic("orders", codec, rules);
    return orders;
  }

  static Verdict validate(Codec<Order> codec, Bytes payload) {
    try {
      return codec.decode(payload).cents() > 0 ? Verdict.ACCEPT : Verdict.REJECT;
    } catch (CodecException e) {
      return Verdict.IGNORE; // The publisher may run a newer version.
    }
  }
}
