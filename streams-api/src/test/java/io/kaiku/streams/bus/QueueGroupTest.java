package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.simkit.GroupHistoryChecker;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.MemoryBuses;
import io.kaiku.streams.testing.Poll;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.TopicRules;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class QueueGroupTest {
  private static final MemoryBuses BUSES = new MemoryBuses();

  @AfterAll
  static void close() {
    BUSES.close();
  }

  private final EventBus shop = BUSES.start("eu", "");
  private final GroupHistoryChecker checker = new GroupHistoryChecker();
  private final Map<String, Integer> handledBy = new ConcurrentHashMap<>();
  private int published;

  @AfterEach
  void stop() {
    BUSES.stopAll();
  }

  private static EventTopic<Integer> orders(EventBus bus) {
    return bus.topic("orders", Codec.json(Integer.class));
  }

  private Subscription bill(EventBus bus, ConsumerBuilder<Integer> consumer) {
    return consumer
        .group("billing")
        .concurrency(4)
        .start(
            message -> {
              checker.handled("shop", message.value(), message.key());
              handledBy.merge(bus.id(), 1, Integer::sum);
            });
  }

  private EventBus replica() {
    EventBus bus = BUSES.start("eu", "", shop);
    bill(bus, orders(bus).consumer());
    return bus;
  }

  private void publish() {
    checker.published("shop", ++published);
    var unused = orders(shop).publish(published, Meta.key("k" + published % 100).subject("placed"));
  }

  private void publishUntil(String description, BooleanSupplier condition) {
    Poll.until(
        description,
        () -> {
          IntStream.range(0, 10).forEach(i -> publish());
          return condition.getAsBoolean();
        });
  }

  private void assertEachHandledOnce() {
    Poll.until("all events are handled", () -> checker.verdict().unhandled() == 0);
    BUSES.stopAll();
    assertThat(checker.verdict()).matches(GroupHistoryChecker.Verdict::isExactlyOnce);
  }

  @Test
  void aRollingRestartUnderLoadHandlesEachEventOnce() {
    List<EventBus> replicas = List.of(replica(), replica(), replica());
    publishUntil("all replicas have a share", () -> handledBy.size() == 3);

    for (EventBus old : replicas) {
      publishUntil("a replica stops", old.stop().toCompletableFuture()::isDone);
      EventBus next = replica();
      publishUntil("its successor has a share", () -> handledBy.containsKey(next.id()));
    }

    assertEachHandledOnce();
  }

  @Test
  void closingTheSubscriptionPassesItsShareOnAndEachGroupGetsEveryEvent() {
    EventBus leaving = BUSES.start("eu", "", shop);
    Subscription member = bill(leaving, orders(leaving).consumer());
    replica();
    var mailed = new AtomicInteger();
    orders(leaving).consumer().group("mailer").start(message -> mailed.incrementAndGet());
    publishUntil("both have a share", () -> handledBy.size() == 2);

    member.close();
    publishUntil("it has left", member.ended().toCompletableFuture()::isDone);

    Poll.until("the other group has every event", () -> mailed.get() == published);
    assertEachHandledOnce();
  }

  @Test
  void aPeerThatIsNotListedGetsNoShareAndCannotJoinByTheSameList() {
    EventBus listed = BUSES.start("eu", "", shop);
    EventBus stranger = BUSES.start("eu", "", shop, listed);
    var taken = new AtomicInteger();
    orders(stranger).consumer().group("billing").start(message -> taken.incrementAndGet());
    bill(listed, orders(listed).consumer().members(listed.id()));

    publishUntil("the stranger has run as a group of its own", () -> taken.get() > 0);

    assertThatThrownBy(() -> bill(shop, orders(shop).consumer().members(listed.id())))
        .hasMessageContaining("is not among the members of the group billing");
    assertEachHandledOnce();
  }

  @Test
  void aBlockedOrThrowingHandlerHoldsUpOnlyItsKey() {
    var unblock = new CompletableFuture<Void>();
    List<Integer> handled = new CopyOnWriteArrayList<>();
    Subscription parallel =
        orders(shop)
            .consumer()
            .concurrency(2)
            .start(
                message -> {
                  if (message.value() == 1) {
                    unblock.get();
                  } else if (message.value() == 3) {
                    throw new AssertionError("planted");
                  }
                  handled.add(message.value());
                });
    List<String> keys = List.of("slow", "slow", "fast", "fast");
    IntStream.range(0, 4)
        .forEach(i -> Poll.done(orders(shop).publish(i + 1, Meta.key(keys.get(i)))));

    Poll.until("the other key is handled", () -> handled.contains(4));
    parallel.close();
    unblock.complete(null);
    Poll.done(parallel.ended());
    assertThat(handled).containsExactly(4, 1, 2);
  }

  @Test
  void aHandlerThatStopsItsBusLetsTheQueueFinish() {
    var allQueued = new CompletableFuture<Void>();
    var handled = new AtomicInteger();
    orders(shop)
        .consumer()
        .group("billing")
        .start(
            message -> {
              if (message.value() == 1) {
                allQueued.get();
                var unused = shop.stop();
              }
              handled.incrementAndGet();
            });
    IntStream.rangeClosed(1, 200).forEach(i -> Poll.done(orders(shop).publish(i, Meta.key("one"))));

    allQueued.complete(null);

    Poll.done(shop.peer().stopped());
    assertThat(handled).hasValue(200);
  }

  @Test
  void misuseIsRefusedAtOnce() {
    bill(shop, orders(shop).consumer());

    assertThatThrownBy(() -> bill(shop, orders(shop).consumer()))
        .hasMessageContaining("already a member");
    assertThatThrownBy(() -> orders(shop).consumer().group("g").publisher())
        .hasMessageContaining("use start");
    assertThatThrownBy(() -> orders(shop).consumer().concurrency(4_097))
        .hasMessageContaining("1 to 4096");
    assertThatThrownBy(
            () ->
                bill(
                    shop,
                    shop.topic("ticks", Codec.json(Integer.class), TopicRules.unsigned())
                        .consumer()))
        .hasMessageContaining("needs an ordered topic");
  }
}
