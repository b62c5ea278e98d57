package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.simkit.QueueGroupHistoryChecker;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.TopicRules;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.pattern.Patterns;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.ResourceLock;

class QueueGroupTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  private final EventBus shop = BUSES.start("eu", "");
  private final QueueGroupHistoryChecker checker = new QueueGroupHistoryChecker();
  private final Map<String, Integer> handledBy = new ConcurrentHashMap<>();
  private int published;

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
    Wait.until(
        description,
        () -> {
          IntStream.range(0, 10).forEach(i -> publish());
          return condition.getAsBoolean();
        });
  }

  private void assertEachHandledOnce() {
    Wait.until("all events are handled", () -> checker.verdict().unhandled() == 0);
    BUSES.stopAll();
    assertThat(checker.verdict()).matches(QueueGroupHistoryChecker.Verdict::isExactlyOnce);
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
    Subscription mailer =
        orders(leaving).consumer().group("mailer").start(message -> mailed.incrementAndGet());
    Wait.value(mailer.ready());
    publishUntil("both have a share", () -> handledBy.size() == 2);

    member.close();
    publishUntil("it has left", member.ended().toCompletableFuture()::isDone);

    Wait.until("the other group has every event", () -> mailed.get() == published);
    assertEachHandledOnce();
  }

  @Test
  void aPeerThatIsNotListedGetsNoShareAndCannotJoinByTheSameList() {
    EventBus listed = BUSES.start("eu", "", shop);
    EventBus stranger = BUSES.start("eu", "", shop, listed);
    var taken = new AtomicInteger();
    orders(stranger).consumer().group("billing").start(message -> taken.incrementAndGet());
    Wait.value(bill(listed, orders(listed).consumer().members(listed.id())).ready());

    publishUntil("the stranger has run as a group of its own", () -> taken.get() > 0);

    assertThatThrownBy(() -> bill(shop, orders(shop).consumer().members(listed.id())))
        .hasMessageContaining("is not among the members of the group billing");
    assertEachHandledOnce();
  }

  @Test
  void aMemberWhoseActorIsKilledReportsItsQueueAndJoinsAgain() {
    var missed = new AtomicLong();
    List<Integer> handled = new CopyOnWriteArrayList<>();
    Subscription member =
        orders(shop)
            .consumer()
            .group("billing")
            .onMissed(missed::addAndGet)
            .start(
                message -> {
                  if (message.value() <= 5) {
                    new CompletableFuture<Void>().get();
                  }
                  handled.add(message.value());
                });
    IntStream.range(0, 5).forEach(i -> publish());
    Wait.until(
        "the handler is blocked",
        () ->
            member.counts().delivered() == 1
                && member.counts().offered() == 5
                && member.counts().waiting() == 4);

    for (String path : List.of("/queue_groups/member-*", "/queue_groups")) {
      ActorRef actor =
          Wait.value(
              Adapter.toClassic(BUSES.system())
                  .actorSelection("/system/kaiku-" + shop.id() + "-*" + path)
                  .resolveOne(Duration.ofMinutes(1)));
      Wait.value(Patterns.gracefulStop(actor, Duration.ofMinutes(1)));
      publish();
      Wait.until("the next event is handled", () -> handled.contains(published));
    }

    assertThat(handled).containsExactly(6, 7);
    assertThat(missed).hasValueBetween(5, 6);
  }

  @Test
  @ResourceLock(CapturedLog.LOCK)
  void aFullBufferFailsTheMemberAfterItsQueuedEvents() {
    var unblock = new CompletableFuture<Void>();
    Subscription member =
        orders(shop)
            .consumer()
            .group("billing")
            .buffer(Buffer.of(Overflow.FAIL).withEvents(3))
            .start(message -> unblock.get());
    Wait.value(member.ready());
    try (var log = new CapturedLog()) {
      IntStream.range(0, 10).forEach(i -> publish());
      log.awaitLine("topic orders has failed");
    }
    assertThat(member.counts())
        .extracting(Subscription.Counts::delivered, Subscription.Counts::waiting)
        .containsExactly(1L, 3);

    unblock.complete(null);

    Throwable cause = Wait.value(member.ended().handle((done, failure) -> failure));
    assertThat(cause).hasCauseInstanceOf(KaikuException.Overflowed.class);
    assertThat(member.counts()).isEqualTo(new Subscription.Counts(4, 4, 0, 0, 0));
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
    IntStream.rangeClosed(1, 200)
        .forEach(i -> Wait.value(orders(shop).publish(i, Meta.key("one"))));

    allQueued.complete(null);

    Wait.value(shop.peer().stopped());
    assertThat(handled).hasValue(200);
  }

  @Test
  void misuseIsRefusedAtOnce() {
    bill(shop, orders(shop).consumer());

    assertThatThrownBy(() -> bill(shop, orders(shop).consumer()))
        .hasMessageContaining("already a member")
        .hasCauseInstanceOf(ProtocolInUseException.class);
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
        .hasMessageContaining("the topic is unsigned");
  }
}
