package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitHandled;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.replay;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableConsumerBuilder;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;

/**
 * The topic {@code orders}, as every backend with a catalogue stores it: events with IDs, dead
 * letters in each state, blocked events, a pending skip, and subscriptions that are filtered, reset
 * or deleted. It is written in two parts, so that a checkpoint can lie between them.
 */
record OrderHistory(EventBus bus) {
  static final String TOPIC = "orders";

  private static final int EVENTS = 40;
  private static final int KEYS = 10;
  private static final String BILLING = "billing";
  private static final Set<Integer> INVALID = Set.of(0, 1, 2);
  private static final int SKIPPED = 23;
  private static final Set<Integer> BLOCKED = Set.of(SKIPPED, 34);

  DurableTopic<String> orders() {
    return bus.topic(TOPIC, Codec.utf8()).durable();
  }

  void writeFirstPart() {
    publish(0, EVENTS / 2);
    await(orders().createSubscription("shipping", Start.beginning(), "paid"));
    await(orders().createSubscription("late", Start.now()));
    await(orders().createSubscription("reset", Start.beginning()));
    await(orders().createSubscription("deleted", Start.beginning()));
  }

  void writeSecondPart() throws Exception {
    // The first of these events repeats an ID.
    publish(EVENTS / 2 - 1, EVENTS - 5);
    await(orders().resetSubscription("reset", Start.now()));
    await(orders().deleteSubscription("deleted"));
    publish(EVENTS - 5, EVENTS);
    consumeWithFailures();
    // No consumer runs, so both requests stay pending.
    await(orders().retryDeadLetters(deadLetters().subList(1, 2)));
    if (!await(orders().skip(BILLING, blocked().getFirst().id()))) {
      throw new IllegalStateException("the blocked event was not skipped");
    }
  }

  private void consumeWithFailures() throws Exception {
    Set<Integer> seen = ConcurrentHashMap.newKeySet();
    try (DurableConsumer consumer =
        billing()
            .start(
                message -> {
                  int number = Integer.parseInt(message.value());
                  if (seen.add(number) && INVALID.contains(number)) {
                    throw new IllegalArgumentException("the order is invalid");
                  } else if (BLOCKED.contains(number)) {
                    throw new IllegalStateException("the bank of Zürich is closed");
                  }
                })) {
      await(consumer.ready());
      // Event 33 waits behind event 23, which has the same key.
      awaitUntil(() -> seen.size() == EVENTS - 1 && deadLetters().size() == INVALID.size());
      List<Message<DeadLetter>> first = deadLetters().subList(0, 1);
      await(orders().retryDeadLetters(first));
      awaitUntil(() -> await(orders().deadLetterStates(first)).contains(DeadLetter.State.RESOLVED));
      awaitUntil(() -> blocked().size() == BLOCKED.size());
    }
  }

  /** Prints all that is stored, then publishes, and finishes every subscription. */
  void read(String label) throws Exception {
    for (Message<String> event : replay(orders())) {
      found(
          label,
          "event",
          event.value(),
          event.offset(),
          event.key(),
          event.subject(),
          new TreeMap<>(event.headers()),
          event.from(),
          event.epoch(),
          event.sequence(),
          event.publishedAt().orElseThrow());
    }
    for (Message<DeadLetter> message : deadLetters()) {
      DeadLetter letter = message.value();
      found(
          label,
          "dead letter",
          letter.bytes().utf8(),
          letter.offset(),
          letter.subscription(),
          letter.attempts(),
          letter.reason(),
          await(orders().deadLetterStates(List.of(message))));
    }
    for (BlockedEvent event : blocked()) {
      found(
          label,
          "blocked",
          event.id(),
          event.key(),
          event.attempts(),
          event.since(),
          event.error());
    }
    for (int number : List.of(5, EVENTS - 1, EVENTS)) {
      Stored stored = await(publish(orders(), number));
      found(label, "published", number, stored.duplicate() ? "duplicate" : "at " + stored.offset());
    }
    for (LogStatus.Subscription subscription : await(orders().status()).subscriptions()) {
      found(label, "unhandled by", subscription.name(), consumeRest(subscription.name()));
    }
    found(label, "final dead letters", deadLetters().stream().map(OrderHistory::valueOf).toList());
  }

  /** Returns the events that a subscription had not handled, as {@code VALUE#ATTEMPT}. */
  List<String> consumeRest(String name) throws Exception {
    DurableConsumerBuilder<String> builder =
        switch (name) {
          case BILLING -> billing();
          case "shipping" -> orders().consumer(name).subject("paid");
          default -> orders().consumer(name);
        };
    var handled = new ConcurrentLinkedQueue<String>();
    try (DurableConsumer consumer =
        builder.start(
            message -> {
              // An attempt that is due can precede the stored skip, which alone must end this
              // event.
              if (name.equals(BILLING) && Integer.parseInt(message.value()) == SKIPPED) {
                throw new IllegalStateException("the bank is still closed");
              }
              handled.add(message.value() + "#" + message.attempt());
            })) {
      await(consumer.ready());
      awaitHandled(orders(), name);
      awaitUntil(() -> statusOf(name).pendingRetries() == 0);
    }
    return handled.stream().sorted().toList();
  }

  private DurableConsumerBuilder<String> billing() {
    return orders()
        .consumer(BILLING)
        .retry(100, Duration.ofMinutes(1))
        .giveUpOn(IllegalArgumentException.class::isInstance);
  }

  private void publish(int from, int to) {
    DurableTopic<String> orders = orders();
    IntStream.range(from, to)
        .mapToObj(number -> publish(orders, number))
        .toList()
        .forEach(Probes::await);
  }

  private static CompletionStage<Stored> publish(DurableTopic<String> orders, int number) {
    return orders.publish(
        String.valueOf(number),
        Meta.key("käufer-" + number % KEYS)
            .eventId("order-" + number)
            .subject(number % 7 == 0 ? "paid" : "placed")
            .header("tenant", "t" + number % 3));
  }

  private List<Message<DeadLetter>> deadLetters() {
    return replay(orders().deadLetters()).stream()
        .sorted(Comparator.comparing(OrderHistory::valueOf))
        .toList();
  }

  private static String valueOf(Message<DeadLetter> letter) {
    return letter.value().bytes().utf8();
  }

  private List<BlockedEvent> blocked() {
    return statusOf(BILLING).blocked().stream()
        .sorted(Comparator.comparing(BlockedEvent::key))
        .toList();
  }

  private LogStatus.Subscription statusOf(String name) {
    return await(orders().status()).subscriptions().stream()
        .filter(subscription -> subscription.name().equals(name))
        .findFirst()
        .orElseThrow();
  }
}
