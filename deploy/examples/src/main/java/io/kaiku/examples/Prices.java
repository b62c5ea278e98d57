package io.kaiku.examples;

import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.time.Duration;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/** Request/reply: one bus answers questions about prices, and another asks. */
public final class Prices {
  private Prices() {}

  record Sku(String id) {}

  record Price(long cents) {}

  /** Runs the example. */
  public static void main(String[] arguments) {
    try (EventBus pricing = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        EventBus shop =
            EventBus.builder()
                .listen("127.0.0.1:0")
                .seeds(pricing.peer().addresses().getFirst().toString())
                .startBlocking()) {
      respond(pricing);
      ask(shop);
    }
  }

  private static RequestTopic<Sku, Price> prices(EventBus bus) {
    return bus.requests("prices", Codec.json(Sku.class), Codec.json(Price.class));
  }

  private static void respond(EventBus bus) {
    RequestTopic<Sku, Price> prices = prices(bus);
    prices.respond(
        request -> {
          if (!request.value().id().equals("tea")) {
            throw new CallException(CallException.Code.NOT_FOUND, "no such article");
          }
          return new Price(450);
        });
  }

  private static void ask(EventBus bus) {
    RequestTopic<Sku, Price> prices = prices(bus);
    CompletionStage<Price> price = prices.request(new Sku("tea"), Duration.ofSeconds(30));
    System.out.println(price.toCompletableFuture().join());

    try {
      prices.request(new Sku("gold")).toCompletableFuture().join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof CallException failure) {
        System.out.println(failure.code());
      }
    }
  }
}
