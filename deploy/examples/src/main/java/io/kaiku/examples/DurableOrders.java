package io.kaiku.examples;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Postbox;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Stores an order, repeats it after a restart, and bills it once. */
public final class DurableOrders {
  private DurableOrders() {}

  record Order(String id, long cents) {}

  record Note(String text) {}

  /** Runs the example in the data directory that the argument names. */
  public static void main(String[] arguments) {
    Path data = Path.of(arguments[0]);
    try (EventBus bus = start(data)) {
      declare(bus);
      place(orders(bus), new Order("42", 19_99));
    }
    try (EventBus bus = start(data)) {
      declare(bus);
      place(orders(bus), new Order("42", 19_99));
      var billed = new CompletableFuture<Order>();
      DurableConsumer billing = bill(orders(bus), billed::complete);
      System.out.println("billed " + billed.join());
      billing.close();
      replay(orders(bus));
      exchangeNotes(bus, bus.id());
    }
  }

  private static EventBus start(Path data) {
    return EventBus.builder().listen("127.0.0.1:0").dataFolder(data).keepOrdered().startBlocking();
  }

  private static void declare(EventBus bus) {
    TopicDefinition definition = TopicDefinition.of("orders");
    bus.catalogue().declare(definition).toCompletableFuture().join();
  }

  private static DurableTopic<Order> orders(EventBus bus) {
    DurableTopic<Order> orders = bus.topic("orders", Codec.json(Order.class)).durable();
    return orders;
  }

  private static void place(DurableTopic<Order> orders, Order order) {
    Meta meta = Meta.key(order.id()).eventId("placed-" + order.id());
    Stored stored = orders.publish(order, meta).toCompletableFuture().join();
    System.out.println(stored.duplicate() ? "already stored" : "stored at " + stored.offset());
  }

  private static DurableConsumer bill(DurableTopic<Order> orders, Consumer<Order> charge) {
    DurableConsumer billing =
        orders
            .consumer("billing")
            .concurrency(16)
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
    bus.catalogue().declare(TopicDefinition.of("notes.postbox")).toCompletableFuture().join();
    var read = new CompletableFuture<Note>();
    Postbox<Note> notes = bus.postbox("notes", Codec.json(Note.class));
    notes.receive(message -> read.complete(message.value())).ready().toCompletableFuture().join();

    notes.send(recipient, new Note("call me")).toCompletableFuture().join();
    System.out.println("received " + read.join());
  }
}
