package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Published;
import io.kaiku.streams.codec.Codec;

/** Publishes one order. */
public final class Shop {
  record Order(String id, long cents) {}

  private Shop() {}

  /** Joins the network through the service at the given host:port. */
  public static void main(String[] args) {
    try (EventBus bus =
        EventBus.builder().dataCentre("us").listen("127.0.0.1:0").seeds(args[0]).startBlocking()) {
      EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));
      orders.ready().toCompletableFuture().join(); // Waits for a subscriber.

      Published result = orders.publish(new Order("42", 1_999)).toCompletableFuture().join();
      System.out.println(result);
    }
  }
}
