package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.examples.StreamRecipes.Book;
import io.kaiku.examples.StreamRecipes.Invoice;
import io.kaiku.examples.StreamRecipes.Order;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;

/** Runs the guide's streams against a keeper in the application's actor system. */
class StreamRecipesTest {
  private static final List<Order> ORDERS =
      IntStream.range(0, 60).mapToObj(i -> new Order("" + i, "customer" + i % 20, i)).toList();

  private final List<Order> booked = new CopyOnWriteArrayList<>();
  private final ActorSystem<Book> system =
      ActorSystem.create(
          Behaviors.receiveMessage(
              book -> {
                booked.add(book.order());
                book.replyTo().tell(Done.getInstance());
                return Behaviors.same();
              }),
          "shop");
  private EventBus bus;
  private DurableTopic<Order> orders;

  /** Is down for some calls, and never accepts the seventh order. */
  private static final class Database implements Consumer<Order> {
    final Set<Order> saved = ConcurrentHashMap.newKeySet();
    final AtomicInteger callsWhileDown;

    Database(int callsWhileDown) {
      this.callsWhileDown = new AtomicInteger(callsWhileDown);
    }

    @Override
    public void accept(Order order) {
      if (callsWhileDown.getAndDecrement() > 0 || order.cents() == 7) {
        throw new IllegalStateException("a planted fault");
      }
      saved.add(order);
    }
  }

  @BeforeEach
  void start(@TempDir Path data) {
    EventBusBuilder builder =
        EventBus.builder().listen("/memory/0").dataFolder(data).keepOrdered("orders", "invoices");
    builder.peer().system(system);
    bus = builder.startBlocking();
    orders = StreamRecipes.orders(bus);
  }

  @AfterEach
  void stop() {
    system.terminate();
    system.getWhenTerminated().toCompletableFuture().join();
  }

  private static <T> List<Message<T>> messagesOf(EventLog<T> log) {
    List<Message<T>> messages = new ArrayList<>();
    log.replay(Start.beginning()).forEach(messages::add).toCompletableFuture().join();
    return messages;
  }

  private void awaitCaughtUp(String subscription) {
    Wait.until(
        subscription
            + " has caught up", // A dozen restarts take more than half a minute on an idle machine.
        () ->
            orders.status().toCompletableFuture().join().subscriptions().stream()
                .anyMatch(each -> each.name().equals(subscription) && each.lag() == 0));
  }

  @Test
  void ordersArePublishedOnceWithTheirKeysAndThenBilledAndBooked() {
    DurableTopic<Invoice> invoices = bus.topic("invoices", Codec.json(Invoice.class)).durable();

    StreamRecipes.publish(system, Source.from(ORDERS), orders).toCompletableFuture().join();
    StreamRecipes.publish(Flux.fromIterable(ORDERS), orders).block();
    var unusedBilling = StreamRecipes.bill(system, orders, invoices);
    var unusedLedger = StreamRecipes.book(system, orders, system);
    awaitCaughtUp("billing");
    awaitCaughtUp("ledger");

    assertThat(messagesOf(orders))
        .allMatch(message -> message.key().equals(message.value().customer()))
        .extracting(Message::value)
        .isEqualTo(ORDERS);
    assertThat(messagesOf(invoices))
        .extracting(message -> message.value().orderId())
        .containsExactlyInAnyOrderElementsOf(ORDERS.stream().map(Order::id).toList());
    assertThat(booked).containsExactlyInAnyOrderElementsOf(ORDERS);
  }

  @Test
  @Tag("system")
  @Timeout(400)
  void onlyTheInvalidOrderHoldsBackItsKeyAfterAnOutage() {
    StreamRecipes.publish(system, Source.from(ORDERS), orders).toCompletableFuture().join();
    var archive = new Database(7);
    var export = new Database(7);

    var unused =
        StreamRecipes.save(
            system,
            orders,
            order -> {
              archive.accept(order);
              return CompletableFuture.completedFuture(Done.getInstance());
            });
    Disposable exporting = StreamRecipes.export(orders, export);
    Wait.until("the other keys are saved", () -> archive.saved.size() + export.saved.size() == 114);
    assertThat(messagesOf(orders.deadLetters())).isEmpty();
    for (String subscription : List.of("archive", "export")) {
      Wait.until("the order is skipped", () -> Wait.value(orders.skip(subscription, "8")));
      awaitCaughtUp(subscription);
    }
    exporting.dispose();

    assertThat(archive.saved).hasSize(59).isEqualTo(export.saved);
    assertThat(messagesOf(orders.deadLetters()))
        .extracting(letter -> letter.subject() + " " + letter.key())
        .containsExactlyInAnyOrder("archive customer7", "export customer7");
  }
}
