package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Probes.print;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A keeper with a consumer that can fail for many keys. It takes the arguments of a {@link
 * FleetMember}, prints {@code handled NUMBERS} when a consumer stops, and executes these lines:
 *
 * <ul>
 *   <li>{@code publish FROM TO} publishes a range of numbers.
 *   <li>{@code consume} starts a consumer, {@code fail} starts one that fails for all odd numbers,
 *       and {@code stop} stops it.
 *   <li>{@code handled COUNT} waits until it has handled so many different events.
 *   <li>{@code stored COUNT} waits until all keepers are up to date and have so many events.
 *   <li>{@code lag COUNT} waits until the lag is at most that.
 *   <li>{@code blocked COUNT} waits for that number of blocked events.
 * </ul>
 */
public final class FailingMember {
  /** The number of keys, half of which have the odd numbers. */
  public static final int KEYS = 600;

  private static final String ERROR = "The account is locked. ".repeat(20);

  private final DurableTopic<String> orders;
  private final Set<String> handled = ConcurrentHashMap.newKeySet();
  private @Nullable DurableConsumer consumer;
  private String lastStatus = "";

  private FailingMember(DurableTopic<String> orders) {
    this.orders = orders;
  }

  public static void main(String[] args) {
    try (EventBus bus = FleetMember.start(args)) {
      var member = new FailingMember(bus.topic("orders", Codec.utf8()).durable());
      Probes.executeLines(
          words ->
              member.execute(
                  words.getFirst(), words.stream().skip(1).mapToInt(Integer::parseInt).toArray()));
    }
  }

  private void execute(String command, int[] numbers) throws Exception {
    switch (command) {
      case "publish" ->
          IntStream.range(numbers[0], numbers[1])
              .mapToObj(
                  number ->
                      orders.publish(String.valueOf(number), Meta.key("key-" + number % KEYS)))
              .toList()
              .forEach(Probes::await);
      case "consume" -> consume(false);
      case "fail" -> consume(true);
      case "stop" -> {
        Objects.requireNonNull(consumer).close();
        print("handled", handled.toArray());
        handled.clear();
      }
      case "handled" -> awaitUntil(() -> handled.size() >= numbers[0]);
      case "stored" ->
          awaitUntil(
              () ->
                  status().keepers().stream()
                      .allMatch(keeper -> keeper.upToDate() && keeper.events() == numbers[0]));
      case "lag" -> awaitSubscription(status -> status.lag() <= numbers[0]);
      case "blocked" -> awaitSubscription(status -> status.blockedCount() == numbers[0]);
      default -> throw new IllegalArgumentException("unknown command: " + command);
    }
  }

  private void consume(boolean fails) {
    consumer =
        orders
            .consumer("billing")
            .concurrency(16)
            .retry(Integer.MAX_VALUE, Duration.ofSeconds(1))
            .start(
                message -> {
                  if (fails && Integer.parseInt(message.value()) % 2 == 1) {
                    throw new IOException(ERROR);
                  }
                  handled.add(message.value());
                });
  }

  private void awaitSubscription(Predicate<LogStatus.Subscription> condition) throws Exception {
    awaitUntil(() -> status().subscriptions().stream().anyMatch(condition));
  }

  /** Prints each change, which explains a wait that does not end. */
  private LogStatus status() {
    LogStatus status = await(orders.status());
    if (!status.toString().equals(lastStatus)) {
      lastStatus = status.toString();
      print("status", lastStatus);
    }
    return status;
  }
}
