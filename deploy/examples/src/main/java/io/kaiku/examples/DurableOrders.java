package io.kaiku.examples;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Postbox;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Stores orders, and bills them after a restart. */
public final class DurableOrders {
  private DurableOrders() {}

  record Order(String id, long cents) {}

  record Note(String text) {}

  /** Runs the example in the data directory that the argument names. */
  public static void main(String[] arguments) {
    Path data = Path.of(arguments[0]);
    try (EventBus bus = start(data)) {
      place(orders(bus), new Order("42", 19_99));
    }
    try (EventBus bus = start(data)) {
      var billed = new CompletableFuture<Order>();
      DurableConsumer billing = bill(orders(bus), billed::complete);
      System.out.println("billed " + billed.join());
      billing.close();
      replay(orders(bus));
      exchangeNotes(bus, bus.id());
    }
  }

  private static EventBus start(Path data) {
    return EventBus.builder()
        .listen("127.0.0.1:0")
        .dataFolder(data)
        .keep("orders", "notes.postbox")
        .startBlocking();
  }

  private static DurableTopic<Order> orders(EventBus bus) {
    DurableTopic<Order> orders = bus.topic("orders", Codec.json(Order.class)).durable();
    return orders;
  }

  private static void place(DurableTopic<Order> orders, Order order) {
    orders.publish(order, Meta.key(order.id())).toCompletableFuture().join();
  }

  private static DurableConsumer bill(DurableTopic<Order> orders, Consumer<Order> charge) {
    DurableConsumer billing =
        orders
            .consumer("billing")
            .concurrency(16)
            .retry(5, Duration.ofSeconds(1))
            .giveUpOn(failure -> failure instanceof IllegalArgumentException)
            .start(message -> charge.accept(message.value()));

    orders.deadLetters("billing").start(dead -> System.err.println(dead.value().reason()));
    return billing;
  }

  private static void replay(DurableTopic<Order> orders) {
    Instant yesterday = Instant.now().minus(Duration.ofDays(1));
    orders
        .replay(Start.at(yesterday))
        .forEach(message -> System.out.println("replayed " + message.value()))
        .toCompletableFuture()
        .join();
  }

  private static void exchangeNotes(EventBus bus, String recipient) {
    var read = new CompletableFuture<Note>();
    Postbox<Note> notes = bus.postbox("notes", Codec.json(Note.class));
    notes.receive(message -> read.complete(message.value())).ready().toCompletableFuture().join();

    notes.send(recipient, new Note("call me")).toCompletableFuture().join();
    System.out.println("received " + read.join());
  }
}
