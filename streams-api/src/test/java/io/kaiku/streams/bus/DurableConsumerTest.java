package io.kaiku.streams.bus;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.QueueGroupHistoryChecker;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs named subscriptions against a lone keeper. */
class DurableConsumerTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  private final List<Integer> handled = new CopyOnWriteArrayList<>();
  private EventBus keeper;

  @BeforeEach
  void startKeeper() {
    keeper = BUSES.start("eu", Orders.keptIn(directory));
  }

  private DurableConsumer bill(EventBus bus) {
    return Orders.of(bus).consumer("billing").start(message -> handled.add(message.value()));
  }

  private void awaitHandled(int count) {
    Wait.until(count + " events are handled", () -> handled.size() >= count);
  }

  @Test
  void aServiceThatWasDownReceivesWhatItHasMissedOnce() {
    EventBus billing = BUSES.start("eu", "", keeper);
    bill(billing);
    Orders.publish(keeper, 1, 1_000);
    awaitHandled(1_000);
    billing.close();
    Orders.publish(keeper, 1_001, 3_000);
    assertThat(Wait.value(Orders.of(keeper).status()).subscriptions())
        .singleElement()
        .satisfies(
            subscription -> {
              assertThat(subscription.lag()).isEqualTo(2_000);
              assertThat(subscription.oldest()).isPresent();
            });
    Wait.value(keeper.stop());
    startKeeper();

    bill(BUSES.start("eu", "", keeper));

    awaitHandled(3_000);
    assertThat(handled).isEqualTo(Orders.numbers(1, 3_000));
  }

  @Test
  void consumersShareASubscriptionAndHandOverWithoutRepeats() {
    var checker = new QueueGroupHistoryChecker();
    Map<String, Long> tokens = new ConcurrentHashMap<>();
    Set<Integer> working = ConcurrentHashMap.newKeySet();
    IntFunction<DurableConsumer> start =
        member ->
            Orders.of(keeper)
                .consumer("billing")
                .concurrency(4)
                .start(
                    message -> {
                      checker.handled("shop", message.value(), message.key());
                      assertThat(tokens.merge(message.key(), message.token(), Math::max))
                          .isEqualTo(message.token())
                          .isPositive();
                      working.add(member);
                    });
    var published = new AtomicInteger();
    Consumer<BooleanSupplier> publishUntil =
        condition ->
            Wait.until(
                "the members have changed",
                () -> {
                  for (int i = 0; i < 20; i++) {
                    checker.published("shop", published.incrementAndGet());
                    var unused =
                        Orders.of(keeper)
                            .publish(published.get(), Meta.key("k" + published.get() % 100));
                  }
                  return condition.getAsBoolean();
                });

    DurableConsumer first = start.apply(1);
    publishUntil.accept(() -> working.contains(1));
    var unusedSecond = start.apply(2);
    publishUntil.accept(() -> working.contains(2));
    publishUntil.accept(first.stop().toCompletableFuture()::isDone);

    Wait.until("all events are handled", () -> checker.verdict().unhandled() == 0);
    assertThat(checker.verdict()).matches(QueueGroupHistoryChecker.Verdict::isExactlyOnce);
  }

  @Test
  void aFailingEventIsRetriedAndBecomesADeadLetterWhileOtherKeysGoOn() {
    DurableTopic<Integer> orders = Orders.of(keeper);
    List<Integer> attempts = new CopyOnWriteArrayList<>();
    Stored poison = Wait.value(orders.publish(1, Meta.key("bad").header("tenant", "acme")));
    Wait.value(orders.publish(2, Meta.key("bad")));
    Wait.value(orders.publish(3, Meta.key("good")));

    orders
        .consumer("billing")
        .retry(3, Duration.ofMillis(1))
        .start(
            message -> {
              if (message.value() == 1 && attempts.add(message.attempt())) {
                throw new IllegalStateException("declined");
              }
              handled.add(message.value());
            });

    var letter = new CompletableFuture<DeadLetter>();
    orders.deadLetters("billing").start(message -> letter.complete(message.value()));
    assertThat(Wait.value(letter))
        .satisfies(
            dead -> {
              assertThat(
                      List.of(
                          dead.subscription(),
                          dead.reason(),
                          dead.attempts(),
                          dead.bytes().utf8(),
                          dead.from(),
                          dead.epoch(),
                          dead.sequence()))
                  .isEqualTo(
                      List.of(
                          "billing",
                          "java.lang.IllegalStateException: declined",
                          3,
                          "1",
                          keeper.id(),
                          poison.epoch(),
                          1L));
              assertThat(dead.meta().headers()).containsEntry("tenant", "acme");
            });
    awaitHandled(2);
    assertThat(attempts).containsExactly(1, 2, 3);
    assertThat(handled).containsExactlyInAnyOrder(2, 3);
  }

  @Test
  void onlyAPermanentFailureEndsUnlimitedAttempts() {
    DurableTopic<Integer> orders = Orders.of(keeper);
    Orders.publish(keeper, 1, 1);

    orders
        .consumer("billing")
        .retry(Integer.MAX_VALUE, Duration.ZERO)
        .giveUpOn(IllegalArgumentException.class::isInstance)
        .start(
            message -> {
              throw message.attempt() < 3
                  ? new IllegalStateException("down")
                  : new IllegalArgumentException("invalid");
            });

    var letter = new CompletableFuture<DeadLetter>();
    orders.deadLetters("billing").start(message -> letter.complete(message.value()));
    assertThat(Wait.value(letter))
        .returns(3, DeadLetter::attempts)
        .returns("java.lang.IllegalArgumentException: invalid", DeadLetter::reason);
  }

  @Test
  void byDefaultAnUnreadableEventHoldsBackItsKeyUntilItIsSkipped() {
    DurableTopic<String> texts = keeper.topic("orders", Codec.utf8()).durable();
    Wait.value(texts.publish("not a number", Meta.key("a")));
    Wait.value(texts.publish("1", Meta.key("a")));
    Wait.value(texts.publish("2", Meta.key("b")));
    Supplier<List<BlockedEvent>> blocked =
        () -> Wait.value(texts.status()).subscriptions().getFirst().blocked();

    Wait.value(bill(keeper).ready());

    Wait.until("it is blocked or overtaken", () -> !blocked.get().isEmpty() || handled.contains(1));
    awaitHandled(1);
    assertThat(handled).containsExactly(2);
    assertThat(Wait.value(texts.skip("billing", blocked.get().getFirst().id()))).isTrue();
    awaitHandled(2);
    assertThat(handled).containsExactly(2, 1);
  }

  @Test
  void unreadableEventsAndHangingHandlersEndAsDeadLetters() {
    DurableTopic<String> texts = keeper.topic("orders", Codec.utf8()).durable();
    Stream.of("not a number", "1")
        .map(text -> texts.publish(text, Meta.key("one")))
        .forEach(Wait::value);

    Orders.of(keeper)
        .consumer("billing")
        .retry(2, Duration.ZERO)
        .timeout(Duration.ofMillis(200))
        .start(message -> new CountDownLatch(1).await());

    var letters =
        texts
            .deadLetters()
            .replay(Start.beginning())
            .following()
            .source()
            .map(Message::value)
            .take(2)
            .runWith(Sink.seq(), BUSES.system());
    assertThat(Wait.value(letters))
        .satisfiesExactly(
            first ->
                assertThat(first.attempts() + " " + first.reason())
                    .startsWith("1 the codec cannot decode it"),
            second ->
                assertThat(second.attempts() + " " + second.reason())
                    .isEqualTo("2 the handler took more than 200 ms"));
  }

  @Test
  void aSubscriptionStartsNowIsResetAndIsDeleted() {
    DurableTopic<Integer> orders = Orders.of(keeper);
    Orders.publish(keeper, 1, 2);
    DurableConsumer consumer =
        orders.consumer("billing").from(Start.now()).start(message -> handled.add(message.value()));
    Wait.value(consumer.ready());
    Orders.publish(keeper, 3, 3);
    awaitHandled(1);

    Wait.value(orders.resetSubscription("billing", Start.beginning()));
    awaitHandled(4);
    Wait.value(orders.deleteSubscription("billing"));

    assertThat(handled).containsExactly(3, 1, 2, 3);
    assertThat(Orders.failureOf(consumer.ended()))
        .isInstanceOf(DurableException.class)
        .hasMessageContaining("has been deleted");
    assertThat(Orders.failureOf(orders.resetSubscription("billing", Start.now())))
        .isInstanceOf(DurableException.NoSubscription.class)
        .hasMessageContaining("does not exist");
  }

  @Test
  void allConsumersMustHaveTheSubjectsOfTheSubscription() {
    DurableTopic<Integer> orders = Orders.of(keeper);
    Wait.value(orders.createSubscription("billing", Start.beginning(), "us.*", "eu.*"));
    Wait.value(orders.publish(1, Meta.none().subject("ap.placed")));
    Wait.value(orders.publish(2, Meta.none().subject("eu.placed")));

    assertThat(Orders.failureOf(bill(keeper).ready()))
        .hasMessageContaining("filters by the subjects [eu.*, us.*]");
    orders
        .consumer("billing")
        .subject("eu.*")
        .subject("us.*")
        .start(message -> handled.add(message.value()));

    awaitHandled(1);
    assertThat(handled).containsExactly(2);
  }

  @Test
  void aStoppingHandlerCanLeaveItsEventToTheNextConsumer() {
    var consumer = new CompletableFuture<DurableConsumer>();
    Orders.publish(keeper, 1, 1);
    consumer.complete(
        Orders.of(keeper)
            .consumer("billing")
            .retry(1, Duration.ZERO)
            .start(
                message -> {
                  consumer.join().close();
                  throw new CancellationException();
                }));
    Wait.value(consumer.join().ended());

    bill(keeper);

    awaitHandled(1);
    assertThat(Orders.valuesOf(Orders.of(keeper).deadLetters().replay(Start.beginning())))
        .isEmpty();
  }

  @Test
  void aGapIsReportedUntilACallHasSucceeded() throws IOException {
    Wait.value(Orders.of(keeper).publish(111_111_111));
    Wait.value(Orders.of(keeper).publish(2));
    assertThat(Orders.replay(keeper)).hasSize(2);
    Wait.value(keeper.stop());
    try (var files = Files.walk(directory)) {
      for (Path segment : files.filter(file -> file.toString().endsWith(".segment")).toList()) {
        Files.writeString(
            segment,
            Files.readString(segment, ISO_8859_1).replace("111111111", "111111112"),
            ISO_8859_1);
      }
    }
    startKeeper();
    List<Long> gaps = new CopyOnWriteArrayList<>();

    DurableConsumer consumer =
        Orders.of(keeper)
            .consumer("billing")
            .retry(2, Duration.ZERO)
            .start(
                message -> {
                  gaps.add(message.missed());
                  if (gaps.size() == 1) {
                    throw new IllegalStateException("down");
                  }
                });
    // A subscription that is created after the loss begins behind it, and has missed nothing.
    Wait.value(consumer.ready());
    Wait.until(
        "the event after the gap is retried",
        () -> {
          Wait.value(Orders.of(keeper).giveUpUnavailable());
          return gaps.size() == 2;
        });
    Orders.publish(keeper, 3, 3);

    Wait.until("the next event is handled", () -> gaps.size() == 3);
    assertThat(gaps).containsExactly(1L, 1L, 0L);
  }

  @Test
  @Tag("system")
  void aConsumerThatLosesItsLeaseInterruptsItsCallAndInvalidatesItsMessage() {
    DurableTopic<Integer> orders = Orders.of(BUSES.start("eu", "", keeper));
    Wait.value(orders.publish(1));
    var held = new CompletableFuture<AcknowledgeableMessage<Integer>>();
    var interrupted = new CompletableFuture<Boolean>();
    orders
        .consumer("billing")
        .timeout(Duration.ofHours(1))
        .startAcknowledging(
            message -> {
              held.complete(message);
              try {
                new CountDownLatch(1).await();
              } catch (InterruptedException e) {
                interrupted.complete(true);
                throw e;
              }
            });
    assertThat(Wait.value(held).extendDeadline(Duration.ofHours(1))).isTrue();

    keeper.close();

    Wait.value(interrupted);
    assertThat(Wait.value(held).extendDeadline(Duration.ofHours(1))).isFalse();
    assertThat(Wait.value(held).acknowledge()).isFalse();
  }

  @Test
  void anEventWithAMalformedKeyBecomesADeadLetter() {
    byte[] attributes = new EventAttributes("x".repeat(400), "", Map.of()).encode().toArray();
    Arrays.fill(attributes, attributes.length - 400, attributes.length, (byte) 0xff);
    DurableTopic<Integer> orders = Orders.of(keeper);
    Wait.value(
        orders.publish(
            () -> new Batch.Entry(Bytes.wrap(attributes), Bytes.utf8("not a number")),
            () -> orders.runtime.module().publisher("orders", orders.runtime.pubSub()),
            -1));

    orders.consumer("billing").retry(5, Duration.ZERO).start(message -> {});

    var letter = new CompletableFuture<DeadLetter>();
    orders.deadLetters("billing").start(message -> letter.complete(message.value()));
    assertThat(Wait.value(letter).bytes().utf8()).isEqualTo("not a number");
  }
}
