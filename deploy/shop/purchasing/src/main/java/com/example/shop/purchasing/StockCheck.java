package com.example.shop.purchasing;

import com.example.shop.api.Inventory;
import com.example.shop.api.Order;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.stream.RestartSettings;
import org.apache.pekko.stream.javadsl.RestartSource;

/** The stream that looks up the stock after each order, and passes it to the buyer. */
record StockCheck(Inventory inventory, ActorSystem<Buyer.Stock> buyer) {
  static final String SUBSCRIPTION = "purchasing";

  /** Runs until the bus stops. While the inventory is down, it restarts and skips no order. */
  static CompletionStage<Done> run(EventBus bus, ActorSystem<Buyer.Stock> buyer) {
    var check = new StockCheck(bus.rpc().client(Inventory.class), buyer);
    var orders = bus.topic(Order.TOPIC, Codec.json(Order.class)).durable();
    var consumer = orders.consumer(SUBSCRIPTION);
    String origins = buyer.settings().config().getString("shop.origins");
    if (!origins.isEmpty()) {
      consumer.origins(Origins.parse(origins));
    }
    return RestartSource.onFailuresWithBackoff(
            RestartSettings.create(Duration.ofMillis(100), Duration.ofSeconds(10), 0.2),
            () -> consumer.source().mapAsync(1, check::handle))
        .run(buyer);
  }

  private CompletionStage<Boolean> handle(AcknowledgeableMessage<Order> message) {
    String sku = message.value().sku();
    // The call blocks, so it gets a thread of its own, which takes the trace from the message.
    return CompletableFuture.supplyAsync(
            () -> message.inContext(() -> inventory.available(sku)), Thread::startVirtualThread)
        .thenCompose(
            available ->
                AskPattern.<Buyer.Stock, Done>ask(
                    buyer,
                    replyTo -> new Buyer.Stock(sku, available, replyTo),
                    Duration.ofSeconds(10),
                    buyer.scheduler()))
        .thenApply(done -> message.acknowledge());
  }
}
