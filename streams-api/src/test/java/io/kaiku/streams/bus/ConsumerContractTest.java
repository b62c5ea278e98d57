package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.ConsumerContract;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.ConsumerHandle;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Subscription;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.pekko.Done;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the contract for each kind of consumer. The tests share buses, and each has a topic. */
@Execution(ExecutionMode.SAME_THREAD) // The byte limits are measured on a shared connection.
class ConsumerContractTest {
  private static final TestBuses BUSES = new TestBuses();
  private static final AtomicInteger LIVE_TOPICS = new AtomicInteger();
  private static final EventBus LONE = BUSES.start("eu", "");

  @AfterAll
  static void close() {
    BUSES.close();
  }

  private static String liveTopic() {
    return "live" + LIVE_TOPICS.getAndIncrement();
  }

  @Nested
  class Serial extends LiveConsumerContract {
    Serial() {
      super(LONE, liveTopic(), Calls.SERIAL, Closing.DISCARDS);
    }

    @Override
    ConsumerBuilder<Integer> builder() {
      return topic.consumer();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void countsWhatACloseDiscardsAsMissed(int attempts) {
      options.attempts = attempts;
      startBlocked();
      publish("a", 2, 3);
      awaitBuffer(1, 0, 2);

      consumer.close();
      released.complete(null);
      Wait.value(consumer.ended());

      assertThat(handled).containsExactly(1);
      assertThat(counts()).isEqualTo(new Subscription.Counts(3, 1, 2, 0, 0));
    }

    @Test
    void aRetriedMessageReportsTheGapBeforeItAgain() {
      options.attempts = 2;
      buffer = Buffer.of(Overflow.DROP_OLDEST).withEvents(2);
      List<Long> missed = new CopyOnWriteArrayList<>();
      start(
          message -> {
            blockFirst(message);
            missed.add(message.missed());
            assertThat(message.value() != 4 || message.attempt() == 2).isTrue();
          });
      publish("a", 1);
      Wait.value(blocked);
      publish("a", 2, 3, 4, 5);
      awaitBuffer(1, 2, 2);

      released.complete(null);

      assertHandled(1, 4, 5);
      assertThat(missed).containsExactly(0L, 2L, 2L, 0L);
    }

    @Test
    void aStreamRefusesTheOptionsOfAHandler() {
      assertThatThrownBy(builder().retry(2, Duration.ZERO)::publisher)
          .hasMessageContaining("use start");
      assertThatThrownBy(builder().timeout(Duration.ofSeconds(1))::source)
          .hasMessageContaining("use start");
    }
  }

  @Nested
  class Concurrent extends LiveConsumerContract {
    Concurrent() {
      super(LONE, liveTopic(), Calls.BY_KEY, Closing.DRAINS);
    }

    @Override
    ConsumerBuilder<Integer> builder() {
      return topic.consumer().concurrency(options.concurrency);
    }

    @Test
    void runningCallsUseTheBytesOfTheBuffer() {
      buffer = Buffer.spilling().withBytes(20_000);
      start(message -> released.get());

      numbers(1, 4).forEach(number -> Wait.value(send("k" + number, payload(number, 10_000))));

      awaitBuffer(2, 0, 2);
    }

    @Test
    void theTimeoutOfTheHandlerDoesNotInterruptTheCallbackForAGap() {
      var reloaded = new CompletableFuture<Boolean>();
      consumer =
          builder()
              .buffer(Buffer.of(Overflow.DROP_NEWEST).withBytes(1_000))
              .timeout(Duration.ofMillis(200))
              .onMissed(
                  count -> {
                    blocked.complete(null);
                    released.join();
                    reloaded.complete(!Thread.interrupted());
                  })
              .start(this::blockFirst);
      Wait.value(send("a", payload(2, 2_000)));
      Wait.value(blocked);

      publish("a", 1, 3);

      // Event 3 starts when event 1 has timed out, whose call began after the callback.
      awaitBuffer(2, 1, 0);
      released.complete(null);
      assertThat(Wait.value(reloaded)).isTrue();
    }

    @Test
    void closingTheBusCancelsRetriesAndHandlesTheSpilledEventsOfOtherKeys() {
      EventBus bus = BUSES.start("eu", "");
      EventTopic<Integer> own = bus.topic("own", NUMBERS);
      consumer =
          own.consumer()
              .buffer(Buffer.spilling().withBytes(500))
              .retry(Integer.MAX_VALUE, Duration.ofHours(1))
              .start(
                  message -> {
                    assertThat(message.value()).isNotEqualTo(1);
                    handled.add(message.value());
                  });
      numbers(1, 5)
          .forEach(number -> Wait.value(own.publish(number, Meta.key(number < 5 ? "a" : "b"))));

      bus.close();

      assertThat(handled).containsExactly(5);
      assertThat(counts()).isEqualTo(new Subscription.Counts(5, 2, 3, 0, 0));
    }

    @Test
    void theShutdownTimeoutCountsTheQueuedEventsAsMissed() {
      EventBus bus = BUSES.start("eu", "kaiku.streams.shutdown-timeout = 50ms");
      EventTopic<Integer> own = bus.topic("own", NUMBERS);
      consumer = own.consumer().concurrency(2).start(this::blockFirst);
      numbers(1, 3).forEach(number -> Wait.value(own.publish(number, Meta.key("a"))));
      Wait.value(blocked);

      bus.close();
      released.complete(null);

      Wait.value(consumer.ended());
      assertThat(counts()).isEqualTo(new Subscription.Counts(3, 1, 2, 0, 0));
    }
  }

  @Nested
  class Group extends LiveConsumerContract {
    Group() {
      super(LONE, liveTopic(), Calls.BY_KEY, Closing.DRAINS);
    }

    @Override
    ConsumerBuilder<Integer> builder() {
      return topic.consumer().group("billing").concurrency(options.concurrency);
    }

    @Override
    boolean countsFilteredEvents() {
      return false;
    }

    @Test
    void aCloseDuringABurstCountsNoEventAsMissed() {
      buffer = Buffer.spilling();
      start(message -> consumer.close());

      publish(numbers(1, 500), number -> "a");

      Wait.value(consumer.ended());
      assertThat(counts())
          .isEqualTo(new Subscription.Counts(handled.size(), handled.size(), 0, 0, 0));
    }
  }

  /** A consumer that reads from the keeper. Its byte limit includes a page that is on its way. */
  abstract static class FromKeeper extends ConsumerContract {
    /** At least the number of tests. */
    private static final int KEPT_TOPICS = 13;

    private static final AtomicInteger USED_TOPICS = new AtomicInteger();
    private static EventBus keeper;
    private static EventBus service;

    private final String name = "stored" + USED_TOPICS.getAndIncrement();
    private final DurableTopic<Bytes> payloads = keeper.topic(name, Codec.bytes()).durable();
    private final long receivedBefore = receivedBytes();

    final DurableTopic<Integer> topic = service.topic(name, NUMBERS).durable();

    FromKeeper(Policies policies) {
      super(policies);
    }

    @BeforeAll
    static void startBuses(@TempDir Path directory) {
      List<String> kept = IntStream.range(0, KEPT_TOPICS).mapToObj(i -> "stored" + i).toList();
      USED_TOPICS.set(0);
      keeper = BUSES.start("eu", Orders.keptIn(directory) + "durable.keep = " + kept);
      service = BUSES.start("eu", "", keeper);
    }

    @AfterAll
    static void stopBuses() {
      service.close();
      keeper.close();
    }

    private static long receivedBytes() {
      return service
          .peer()
          .runtime()
          .services()
          .environment()
          .peer()
          .swarm()
          .connections(keeper.peer().id())
          .stream()
          .mapToLong(connection -> connection.stats().bytesIn())
          .sum();
    }

    @Override
    protected CompletionStage<?> send(String key, Bytes payload) {
      return payloads.publish(payload, Meta.key(key));
    }

    @Override
    protected long heldBytes() {
      return receivedBytes() - receivedBefore;
    }

    /**
     * A consumer without a limit would finish before a replay that starts later on its connection.
     */
    @Override
    protected void assertHoldsAtMost(long maxBytes) {
      long largeEvents = Orders.valuesOf(topic.replay(Start.beginning())).size() - 1L;
      assertThat(heldBytes() - largeEvents * LARGE_BYTES).isLessThanOrEqualTo(maxBytes);
    }

    @Override
    protected List<Bytes> deadLetters() {
      return Orders.valuesOf(payloads.deadLetters().replay(Start.beginning())).stream()
          .map(DeadLetter::bytes)
          .toList();
    }

    final List<LogStatus.Subscription> subscriptions() {
      return Wait.value(payloads.status()).subscriptions();
    }
  }

  @Nested
  class Durable extends FromKeeper {
    Durable() {
      super(
          new Policies(
              Calls.BY_KEY, Failure.STORES_DEAD_LETTER, Closing.LEAVES_TO_SUCCESSOR, 10 << 20));
    }

    /**
     * With a free handler, the consumer would after five seconds read on and discard what it reads.
     */
    @Test
    @Override
    @SuppressWarnings("JUnitMethodInvoked") // It runs the contract's case with another option.
    protected void holdsABoundedNumberOfBytesForABlockedHandler() {
      options.concurrency = 1;
      super.holdsABoundedNumberOfBytesForABlockedHandler();
    }

    @Override
    protected ConsumerHandle open(BatchHandler<Integer> handler) {
      DurableConsumerBuilder<Integer> builder =
          topic
              .consumer("billing")
              .concurrency(options.concurrency)
              .retry(options.attempts, options.backoff)
              .giveUpOn(options.permanent);
      options.timeout.ifPresent(builder::timeout);
      return options.maxBatch > 1
          ? builder.startBatch(options.maxBatch, handler)
          : builder.start(message -> handler.on(List.of(message)));
    }

    @Override
    protected void awaitCounts(int finished, int running, int waiting) {
      Wait.until(
          running + " events are running and " + waiting + " queued",
          () -> {
            LogStatus.Subscription status = subscriptions().getFirst();
            return status.lag() == running + waiting
                && status.members().stream()
                    .anyMatch(member -> member.running() == running && member.queued() == waiting);
          });
    }
  }

  @Nested
  class Replayed extends FromKeeper {
    Replayed() {
      super(new Policies(Calls.PLAIN, Failure.ENDS, Closing.CANCELS, 5 << 20));
    }

    @Override
    protected ConsumerHandle open(BatchHandler<Integer> handler) {
      return new ReplayHandle(
          topic
              .replay(Start.beginning())
              .following()
              .forEach(message -> handler.on(List.of(message)))
              .toCompletableFuture());
    }

    /** A replay has no counts, and leaves none at the keeper. */
    @Override
    protected void awaitCounts(int finished, int running, int waiting) {
      assertThat(subscriptions()).isEmpty();
    }
  }

  private record ReplayHandle(CompletableFuture<Done> result) implements ConsumerHandle {
    @Override
    public CompletionStage<Done> ready() {
      return CompletableFuture.completedFuture(Done.getInstance());
    }

    @Override
    public CompletionStage<Done> ended() {
      return result.exceptionallyCompose(failure -> result.isCancelled() ? ready() : result);
    }

    @Override
    public CompletionStage<Done> stop() {
      close();
      return result.exceptionally(failure -> Done.getInstance());
    }

    @Override
    public void close() {
      result.cancel(false);
    }
  }
}
