package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.pattern.Patterns;
import org.assertj.core.util.introspection.FieldSupport;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Kills each actor of durable topics while events are published. */
@Tag("system")
class DurableActorCrashTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  @Test
  void everyAcknowledgedEventIsHandled() {
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    EventBus shop = BUSES.start("eu", "", keeper);
    Set<Integer> handled = ConcurrentHashMap.newKeySet();
    Set<Integer> acknowledged = ConcurrentHashMap.newKeySet();
    DurableTopic<Integer> orders = Orders.of(shop);
    Wait.value(orders.consumer("billing").start(message -> handled.add(message.value())).ready());
    var published = new AtomicInteger();
    List<CompletionStage<Boolean>> results = new ArrayList<>();
    Runnable publish =
        () -> {
          int number = published.incrementAndGet();
          results.add(
              orders
                  .publish(number)
                  .handle((stored, failure) -> failure == null && acknowledged.add(number)));
        };

    for (var victim :
        List.of(
            Map.entry(keeper, "/keeper"),
            Map.entry(keeper, ""),
            Map.entry(shop, "/publisher-*"),
            Map.entry(shop, "/member-*"),
            Map.entry(shop, ""))) {
      Wait.until(
          "an event is acknowledged",
          () -> {
            publish.run();
            return Wait.value(results.getLast());
          });
      ActorRef actor = actorOf(victim.getKey(), victim.getValue());
      IntStream.range(0, 100).forEach(i -> publish.run());
      Wait.value(Patterns.gracefulStop(actor, Duration.ofMinutes(1)));
    }
    publish.run();

    results.forEach(Wait::value);
    Wait.until("all acknowledged events are handled", () -> handled.containsAll(acknowledged));
    assertThat(acknowledged).contains(published.get());
    assertThat(Orders.replay(keeper)).doesNotHaveDuplicates().containsAll(acknowledged);
  }

  @Test
  void anIdleConsumerIsRenewedByItsPeerUntilItsActorEnds() {
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    EventBus shop = BUSES.start("eu", "", keeper);
    Set<Integer> handled = ConcurrentHashMap.newKeySet();
    Wait.value(
        Orders.of(shop).consumer("billing").start(message -> handled.add(message.value())).ready());
    Object heartbeat = field(shop.peer().runtime().durableModule(), "heartbeat");
    Wait.until("the consumer is renewed", () -> renewedSlot(heartbeat).isPresent());
    Wait.value(Orders.of(keeper).publish(7));
    Wait.until("it handles an event", () -> handled.contains(7));
    Wait.until("it is renewed again", () -> renewedSlot(heartbeat).isPresent());

    Wait.value(Patterns.gracefulStop(actorOf(shop, "/member-*"), Duration.ofMinutes(1)));

    assertThat(renewedSlot(heartbeat)).isEmpty();
  }

  @Test
  void aConsumerGivesUpItsTurnWhenItsActorEnds() {
    EventBus keeper = BUSES.start("eu", Orders.keptIn(directory));
    EventBus shop = BUSES.start("eu", "", keeper);
    Wait.value(Orders.of(shop).consumer("billing").start(message -> {}).ready());
    Object joins = field(shop.peer().runtime().durableModule(), "joins");
    Wait.until("the first turn has ended", () -> !hasTurns(joins));
    keeper.close();
    Wait.until("the consumer has another turn", () -> hasTurns(joins));

    Wait.value(Patterns.gracefulStop(actorOf(shop, "/member-*"), Duration.ofMinutes(1)));

    assertThat(hasTurns(joins)).isFalse();
  }

  private static boolean hasTurns(Object joins) {
    synchronized (joins) {
      return !((Map<?, ?>) field(joins, "lanes")).isEmpty();
    }
  }

  private static Optional<?> renewedSlot(Object heartbeat) {
    synchronized (heartbeat) {
      return ((Set<?>) field(heartbeat, "slots"))
          .stream()
              .filter(
                  slot ->
                      (long) field(((List<?>) field(slot, "votes")).getFirst(), "renewedMs")
                          != Long.MIN_VALUE)
              .findAny();
    }
  }

  private static Object field(Object owner, String name) {
    return FieldSupport.EXTRACTION.fieldValue(name, Object.class, owner);
  }

  private static ActorRef actorOf(EventBus bus, String child) {
    return Wait.value(
        Adapter.toClassic(BUSES.system())
            .actorSelection("/system/kaiku-" + bus.id() + "-*/durable_topics" + child)
            .resolveOne(Duration.ofMinutes(1)));
  }

  @Test
  void theEndOfTheActorSystemEndsAllClientsAndReleasesTheStore() {
    try (var own = new TestBuses()) {
      DurableTopic<Integer> orders = Orders.of(own.start("eu", Orders.keptIn(directory)));
      DurableConsumer consumer = orders.consumer("billing").start(message -> {});
      Wait.value(consumer.ready());

      own.system().terminate();

      Wait.value(consumer.ended());
      Wait.value(own.system().getWhenTerminated()); // The phases before can still publish.
      assertThat(Orders.failureOf(orders.publish(1)))
          .isInstanceOf(DurableException.NotStored.class);
    }
    Orders.publish(BUSES.start("eu", Orders.keptIn(directory)), 1, 1);
  }
}
