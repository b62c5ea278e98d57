package io.kaiku.examples;

import io.kaiku.examples.DurableOrders.Order;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.pekko.Done;

/** The guide's snippets on the ways to consume a durable topic. */
final class DurableRecipes {
  private DurableRecipes() {}

  static void consumeInEachMode(EventTopic<Order> orders, MessageHandler<Order> handler) {
    orders.consumer().start(handler); // Live: every replica gets each event.
    orders.consumer().group("mail").start(handler); // Group: one replica gets it.
    orders.durable().consumer("audit").start(handler); // Durable: one does, now or later.
  }

  static void consumeBatches(DurableTopic<Order> orders, Consumer<List<Order>> insertAll) {
    orders
        .consumer("search")
        .startBatch(500, batch -> insertAll.accept(batch.stream().map(Message::value).toList()));
  }

  static void acknowledgeLater(
      DurableTopic<Order> orders, Function<Order, CompletionStage<Done>> ship) {
    orders
        .consumer("shipping")
        .maxUnacknowledged(100)
        .startAcknowledging(
            message ->
                ship.apply(message.value())
                    .whenComplete(
                        (done, failure) -> {
                          if (failure == null) {
                            message.acknowledge();
                          } else {
                            message.retryAfter(Duration.ofMinutes(1), failure.toString());
                          }
                        }));
  }

  static CompletionStage<Done> stream(
      EventBus bus, DurableTopic<Order> orders, Function<Order, CompletionStage<Done>> export) {
    return orders
        .consumer("export")
        .source()
        .mapAsyncUnordered(8, message -> export.apply(message.value()).thenApply(done -> message))
        .runForeach(AcknowledgeableMessage::acknowledge, bus.peer().system());
  }

  static void skipBlockedEvents(DurableTopic<Order> orders, String key) {
    LogStatus status = orders.status().toCompletableFuture().join();
    for (LogStatus.Subscription subscription : status.subscriptions()) {
      for (BlockedEvent event : subscription.blocked()) {
        if (event.key().equals(key)) {
          orders.skip(subscription.name(), event.id()).toCompletableFuture().join();
        }
      }
    }
  }
}
