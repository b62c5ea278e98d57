package io.kaiku.streams.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.BatchHandler;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.CodecException;
import io.kaiku.streams.topic.ConsumerHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * The behaviour of every kind of consumer. A subclass connects it to one source, which is empty at
 * the start of each test, and states its {@link Policies}. Every test runs for every source.
 */
public abstract class ConsumerContract {
  protected static final int LARGE_BYTES = 512 << 10;

  /** Reads a number from the first four bytes. Negative numbers are unreadable. */
  protected static final Codec<Integer> NUMBERS =
      new Codec<>() {
        @Override
        public String contentType() {
          return Codec.bytes().contentType();
        }

        @Override
        public Bytes encode(Integer number) {
          return payload(number, Integer.BYTES);
        }

        @Override
        public Integer decode(Bytes bytes) {
          int number = bytes.asByteBuffer().getInt();
          if (number < 0) {
            throw new CodecException("the number is negative");
          }
          return number;
        }
      };

  protected final List<Integer> handled = new CopyOnWriteArrayList<>();
  protected final CompletableFuture<Void> blocked = new CompletableFuture<>();
  protected final CompletableFuture<Void> released = new CompletableFuture<>();
  protected final Options options = new Options();
  protected ConsumerHandle consumer;

  private final Policies policies;
  private final List<Integer> attempts = new CopyOnWriteArrayList<>();

  /** The ways in which consumers may differ. */
  public record Policies(Calls calls, Failure failure, Closing closing, long maxBytes) {}

  /** How the handler is called. */
  public enum Calls {
    /** One event at a time, without retries, timeout or batches. */
    PLAIN,
    /** One call at a time. */
    SERIAL,
    /** Concurrently for different keys. */
    BY_KEY
  }

  /** What follows the last attempt of an event. */
  public enum Failure {
    SKIPS,
    STORES_DEAD_LETTER,
    ENDS
  }

  /** What stopping does with the queued events. */
  public enum Closing {
    DISCARDS,
    DRAINS,
    LEAVES_TO_SUCCESSOR,
    /** Discards them, and does not wait for the running call either. */
    CANCELS
  }

  /** What a test asks for. A subclass applies the options that its {@link Calls} have. */
  public static final class Options {
    public int concurrency = 4;
    public int attempts = 1;
    public Duration backoff = Duration.ZERO;
    public Predicate<Exception> permanent = failure -> false;
    public Optional<Duration> timeout = Optional.empty();
    public int maxBatch = 1;
    public boolean defaultBuffer;
  }

  protected ConsumerContract(Policies policies) {
    this.policies = policies;
  }

  /** Starts a consumer of {@link #NUMBERS} with the current {@link #options}. */
  protected abstract ConsumerHandle open(BatchHandler<Integer> handler);

  protected abstract CompletionStage<?> send(String key, Bytes payload);

  /** Waits until the consumer reports these numbers of events, in its own terms. */
  protected abstract void awaitCounts(int finished, int running, int waiting);

  /** Returns the bytes that a consumer has taken in while its first call is blocked. */
  protected abstract long heldBytes();

  /** Asserts a limit on {@link #heldBytes} once the consumer could have taken in all events. */
  protected abstract void assertHoldsAtMost(long maxBytes);

  /** Returns the payloads that have been stored as dead letters. */
  protected abstract List<Bytes> deadLetters();

  @AfterEach
  protected void stopConsumer() {
    released.complete(null);
    if (consumer != null) {
      Wait.value(consumer.stop());
    }
  }

  protected static Bytes payload(int number, int size) {
    return Bytes.wrap(ByteBuffer.allocate(size).putInt(number).array());
  }

  protected static List<Integer> numbers(int first, int last) {
    return IntStream.rangeClosed(first, last).boxed().toList();
  }

  protected final void publish(String key, Integer... numbers) {
    publish(List.of(numbers), number -> key);
  }

  protected final void publish(List<Integer> numbers, IntFunction<String> keyOf) {
    numbers.stream()
        .map(number -> send(keyOf.apply(number), NUMBERS.encode(number)))
        .toList()
        .forEach(Wait::value);
  }

  /** Starts a consumer that records the events of each successful call. */
  protected final void startBatch(BatchHandler<Integer> handler) {
    consumer =
        open(
            messages -> {
              handler.on(messages);
              handled.addAll(messages.stream().map(Message::value).toList());
            });
    Wait.value(consumer.ready());
  }

  protected final void start(MessageHandler<Integer> handler) {
    startBatch(
        messages -> {
          for (Message<Integer> message : messages) {
            handler.on(message);
          }
        });
  }

  protected final void blockFirst(Message<Integer> message) throws Exception {
    if (message.value() == 1) {
      blocked.complete(null);
      released.get();
    }
  }

  /** Starts a consumer whose call for event 1 of key "a" runs until it is released. */
  protected final void startBlocked() {
    start(this::blockFirst);
    publish("a", 1);
    Wait.value(blocked);
  }

  protected final void awaitHandled(int count) {
    Wait.until(count + " events are handled", () -> handled.size() >= count);
  }

  protected final void assertHandled(Integer... numbers) {
    awaitHandled(numbers.length);
    assertThat(handled).containsExactly(numbers);
  }

  private void startFailingFirst(IntFunction<Exception> failureOfAttempt) {
    start(
        message -> {
          if (message.value() == 1) {
            attempts.add(message.attempt());
            throw failureOfAttempt.apply(message.attempt());
          }
        });
  }

  /** Asserts what follows when one of the events of a key is given up. */
  private void assertGivenUp(int failed, List<Integer> all, Class<? extends Throwable> cause) {
    if (policies.failure == Failure.ENDS) {
      assertThat(Wait.failure(consumer.ended())).isInstanceOf(cause);
      assertThat(handled).isEqualTo(all.subList(0, all.indexOf(failed)));
    } else {
      assertHandled(all.stream().filter(number -> number != failed).toArray(Integer[]::new));
      awaitCounts(all.size(), 0, 0);
      assertThat(consumer.ended()).isNotDone();
    }
    assertThat(deadLetters())
        .isEqualTo(
            policies.failure == Failure.STORES_DEAD_LETTER
                ? List.of(NUMBERS.encode(failed))
                : List.of());
  }

  private void assertAttempts(int count) {
    assertThat(attempts).isEqualTo(numbers(1, policies.calls == Calls.PLAIN ? 1 : count));
  }

  @Test
  protected void handlesEachEventOnceAndEachKeyInOrder() {
    int lanes = policies.calls == Calls.BY_KEY ? 7 : 1;
    start(message -> {});

    publish(numbers(1, 300), number -> "k" + number % 7);

    awaitHandled(300);
    awaitCounts(300, 0, 0);
    var byLane = Collectors.groupingBy((Integer number) -> number % lanes);
    assertThat(handled.stream().collect(byLane))
        .isEqualTo(numbers(1, 300).stream().collect(byLane));
  }

  @Test
  protected void runsAsManyCallsAsItsConcurrencyAndCountsTheRestAsWaiting() {
    options.concurrency = 100;
    int expected = policies.calls == Calls.BY_KEY ? 100 : 1;
    var calls = new AtomicInteger();
    start(
        message -> {
          calls.incrementAndGet();
          released.get();
        });

    publish(numbers(1, 120), number -> "k" + number);

    Wait.until("all handlers are busy", () -> calls.get() >= expected);
    awaitCounts(0, expected, 120 - expected);
    assertThat(calls).hasValue(expected);
  }

  @Test
  protected void aSlowKeyDelaysOtherKeysOnlyWithoutConcurrency() {
    startBlocked();

    publish(numbers(2, 200), number -> number == 2 ? "a" : "k" + number);

    List<Integer> passing = policies.calls == Calls.BY_KEY ? numbers(3, 200) : List.of();
    awaitHandled(passing.size());
    awaitCounts(passing.size(), 1, 199 - passing.size());
    assertThat(handled.stream().sorted().toList()).isEqualTo(passing);
    released.complete(null);
    awaitHandled(200);
    assertThat(handled).containsSubsequence(1, 2);
  }

  @Test
  protected void holdsABoundedNumberOfBytesForABlockedHandler() {
    startBlocked();

    for (int number = 2; number < policies.maxBytes / LARGE_BYTES + 8; number++) {
      Wait.value(send("a", payload(number, LARGE_BYTES)));
    }

    Wait.until("the consumer has read ahead", () -> heldBytes() >= policies.maxBytes / 3);
    assertHoldsAtMost(policies.maxBytes);
  }

  @Test
  protected void givesUpAnEventWhoseOnlyAttemptThrowsAnError() {
    start(message -> assertThat(message.value()).isNotEqualTo(2));

    publish("a", 1, 2, 3);

    assertGivenUp(2, numbers(1, 3), AssertionError.class);
  }

  @Test
  protected void givesUpAnUnreadableEventWithoutRetries() {
    options.attempts = 1_000_000;
    start(message -> {});

    publish("a", 1, -2, 3);

    assertGivenUp(-2, List.of(1, -2, 3), KaikuException.CodecFailed.class);
  }

  @Test
  protected void retriesAnEventUntilItsLastAttempt() {
    options.attempts = 3;
    options.backoff = Duration.ofMillis(1);
    startFailingFirst(attempt -> new IOException("down"));

    publish("a", 1, 2);

    assertGivenUp(1, numbers(1, 2), IOException.class);
    assertAttempts(3);
  }

  @Test
  protected void aPermanentFailureEndsUnlimitedAttempts() {
    options.attempts = Integer.MAX_VALUE;
    options.permanent = IllegalArgumentException.class::isInstance;
    startFailingFirst(
        attempt -> attempt < 3 ? new IOException("down") : new IllegalArgumentException("invalid"));

    publish("a", 1, 2);

    assertGivenUp(1, numbers(1, 2), IOException.class);
    assertAttempts(3);
  }

  @Test
  protected void anEventThatAwaitsARetryDelaysNeitherOtherKeysNorStopping() {
    options.defaultBuffer = true;
    options.attempts = Integer.MAX_VALUE;
    options.backoff = Duration.ofHours(1);
    startFailingFirst(attempt -> new IOException("down"));

    for (int first = 1; first <= 3_000; first += 500) {
      publish(numbers(first, first + 499), number -> number <= 2_000 ? "a" : "k" + number);
    }

    if (policies.calls == Calls.PLAIN) {
      assertGivenUp(1, numbers(1, 3_000), IOException.class);
    } else {
      awaitHandled(1_000);
      assertThat(handled.stream().sorted().toList()).isEqualTo(numbers(2_001, 3_000));
    }
    Wait.value(consumer.stop());
    assertAttempts(1);
  }

  @Test
  protected void onlyATimeoutInterruptsACall() {
    options.timeout = Optional.of(Duration.ofMillis(200));
    startBlocked();

    publish("a", 2);

    if (policies.calls == Calls.PLAIN) {
      released.complete(null);
      assertHandled(1, 2);
    } else {
      assertGivenUp(1, numbers(1, 2), InterruptedException.class);
    }
  }

  @Test
  protected void batchesTheWaitingEventsAndGivesUpOnlyTheOneThatFails() {
    options.maxBatch = 8;
    var largest = new AtomicInteger();
    startBatch(
        messages -> {
          blockFirst(messages.getFirst());
          largest.accumulateAndGet(messages.size(), Math::max);
          assertThat(messages).noneMatch(message -> message.value() == 13);
        });
    publish("a", 1);
    Wait.value(blocked);
    publish(numbers(2, 30), number -> "a");
    awaitCounts(0, 1, 29);

    released.complete(null);

    assertGivenUp(13, numbers(1, 30), AssertionError.class);
    assertThat(largest).hasValue(policies.calls == Calls.PLAIN ? 1 : 8);
  }

  @Test
  protected void stoppingLetsTheRunningCallFinishAndAppliesItsPolicyToTheRest() {
    startBlocked();
    publish("a", 2, 3);
    awaitCounts(0, 1, 2);

    CompletableFuture<?> stopped = consumer.stop().toCompletableFuture();

    assertThat(stopped.isDone()).isEqualTo(policies.closing == Closing.CANCELS);
    released.complete(null);
    Wait.value(stopped);
    awaitHandled(1);
    assertThat(handled).isEqualTo(numbers(1, policies.closing == Closing.DRAINS ? 3 : 1));
    if (policies.closing == Closing.LEAVES_TO_SUCCESSOR) {
      start(message -> {});
      assertHandled(1, 2, 3);
    }
  }

  @Test
  protected void aHandlerCanCloseItsConsumer() {
    start(message -> consumer.close());

    publish("a", 1);

    assertHandled(1);
    Wait.value(consumer.ended());
    if (policies.closing == Closing.LEAVES_TO_SUCCESSOR) {
      start(message -> {});
      publish("a", 2);
      assertHandled(1, 2);
    }
  }
}
