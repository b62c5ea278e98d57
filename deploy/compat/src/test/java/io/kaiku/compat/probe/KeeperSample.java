package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.LOOPBACK;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitHandled;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.replay;
import static io.kaiku.compat.probe.Samples.found;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.admin.StoreAdmin;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Postbox;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;

/**
 * A log store, its backup and a PostgreSQL store. Each holds two streams, a half-consumed
 * subscription whose buckets have different offsets, a filtered subscription, a dead letter, and a
 * postbox with an unread message.
 */
record KeeperSample(Path directory, String database) implements Samples.Sample {
  private static final int EVENTS = 60;
  private static final int KEYS = 10;
  private static final String POSTGRES = "postgres";

  /** An event, whose JSON is part of the sample. */
  public record Order(int number, BigDecimal total, Instant placed) {}

  @Override
  public void write() throws Exception {
    for (String store : List.of("log", POSTGRES)) {
      try (EventBus keeper = start(store)) {
        publish(orders(keeper), 0, EVENTS / 2);
      }
      try (EventBus keeper = start(store)) {
        publish(orders(keeper), EVENTS / 2, EVENTS);
        consumeHalf(orders(keeper));
        await(orders(keeper).createSubscription("shipping", Start.beginning(), "paid"));
        Postbox<String> notes = keeper.postbox("notes", Codec.utf8());
        try (DurableConsumer recipient = notes.receive(message -> {})) {
          await(recipient.ready());
        }
        await(notes.send(keeper.id(), "grüße", Meta.key("greeting")));
      }
    }
    new StoreAdmin(progress -> {})
        .copy(directory.resolve("log").toString(), directory.resolve("backup").toString());
  }

  private static void publish(DurableTopic<Order> orders, int from, int to) {
    IntStream.range(from, to)
        .mapToObj(
            number ->
                orders.publish(
                    new Order(
                        number,
                        BigDecimal.valueOf(number * 110L, 2),
                        Instant.ofEpochSecond(number)),
                    (number % KEYS == 0 ? Meta.none() : Meta.key("käufer-" + number % KEYS))
                        .subject(number % 7 == 0 ? "paid" : "placed")
                        .header("tenant", "t" + number % 3)))
        .toList()
        .forEach(Probes::await);
  }

  /** Gives up the first event, and stops at another number for each key. */
  private static void consumeHalf(DurableTopic<Order> orders) throws Exception {
    var handled = new CountDownLatch(EVENTS / 2);
    try (DurableConsumer billing =
        orders
            .consumer("billing")
            .retry(100, Duration.ofMinutes(1))
            .giveUpOn(IllegalArgumentException.class::isInstance)
            .start(
                message -> {
                  int number = message.value().number();
                  if (number == 0) {
                    throw new IllegalArgumentException("the total is zero");
                  }
                  if (number > 15 + 5 * (number % KEYS)) {
                    throw new IllegalStateException("left for the reader of the sample");
                  }
                  handled.countDown();
                })) {
      await(billing.ready());
      handled.await();
      awaitUntil(() -> !replay(orders.deadLetters()).isEmpty());
    }
  }

  @Override
  public void read() throws Exception {
    for (String store : List.of("log", "backup", POSTGRES)) {
      try (EventBus keeper = start(store)) {
        DurableTopic<Order> orders = orders(keeper);
        for (Message<Order> event : replay(orders)) {
          found(
              store,
              "event",
              event.value(),
              event.key(),
              event.subject(),
              new TreeMap<>(event.headers()),
              event.from(),
              event.epoch(),
              event.sequence(),
              event.publishedAt().orElseThrow());
        }
        for (Message<DeadLetter> message : replay(orders.deadLetters())) {
          DeadLetter letter = message.value();
          found(
              store,
              "dead letter",
              letter.subscription(),
              letter.reason(),
              letter.attempts(),
              letter.sequence(),
              letter.bytes().utf8());
        }
        await(orders.status())
            .subscriptions()
            .forEach(subscription -> found(store, "subscription", subscription.name()));
        // The store must also accept new events.
        publish(orders, EVENTS, EVENTS + 1);
        consumeRest(store, orders, "billing", orders.consumer("billing"));
        consumeRest(store, orders, "shipping", orders.consumer("shipping").subject("paid"));
        var note = new CompletableFuture<Message<String>>();
        keeper.postbox("notes", Codec.utf8()).receive(note::complete);
        found(store, "postbox", note.join().key(), note.join().value());
      }
    }
  }

  private static void consumeRest(
      String store, DurableTopic<Order> orders, String name, DurableConsumerBuilder<Order> builder)
      throws Exception {
    var numbers = new ConcurrentLinkedQueue<Integer>();
    try (DurableConsumer consumer =
        builder.start(message -> numbers.add(message.value().number()))) {
      await(consumer.ready());
      awaitHandled(orders, name);
    }
    found(store, "unhandled by", name, numbers.stream().sorted().toList());
  }

  private static DurableTopic<Order> orders(EventBus bus) {
    return bus.topic("shop/orders", Codec.json(Order.class)).durable();
  }

  private EventBus start(String store) {
    return EventBus.builder()
        .listen(LOOPBACK)
        .keyFile(directory.resolve("keeper.key"))
        .dataFolder(directory.resolve(store))
        .config(
            store.equals(POSTGRES)
                ? "kaiku.durable.jdbc.url = " + ConfigUtil.quoteString(database)
                : "")
        .keep("shop/orders", "notes.postbox")
        .startBlocking();
  }
}
