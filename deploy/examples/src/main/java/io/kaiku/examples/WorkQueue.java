package io.kaiku.examples;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A queue group: two replicas of a billing service share the orders, and bill each once. */
public final class WorkQueue {
  private static final int ORDERS = 100;

  private WorkQueue() {}

  record Order(String customer, long cents) {}

  /** Runs the example. */
  public static void main(String[] arguments) throws InterruptedException {
    var billed = new AtomicLong();
    var done = new CountDownLatch(ORDERS);
    Consumer<Order> charge =
        order -> {
          billed.addAndGet(order.cents());
          done.countDown();
        };
    try (EventBus shop = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        EventBus first = join(shop);
        EventBus second = join(shop)) {
      bill(first, charge);
      bill(second, charge);
      EventTopic<Order> orders = shop.topic("orders", Codec.json(Order.class));
      orders.ready(2, Duration.ofMinutes(1)).toCompletableFuture().join();
      for (int i = 0; i < ORDERS; i++) {
        var order = new Order("customer-" + i % 10, 100);
        var unused = orders.publish(order, Meta.key(order.customer()));
      }
      done.await();
    }
    System.out.println("billed " + billed + " cents");
  }

  private static EventBus join(EventBus seed) {
    return EventBus.builder()
        .listen("127.0.0.1:0")
        .seeds(seed.peer().addresses().getFirst().toString())
        .startBlocking();
  }

  private static void bill(EventBus bus, Consumer<Order> charge) {
    EventTopic<Order> orders = bus.topic("orders", Codec.json(Order.class));
    orders
        .consumer()
        .group("billing")
        .concurrency(8)
        .start(message -> charge.accept(message.value()));
  }
}
