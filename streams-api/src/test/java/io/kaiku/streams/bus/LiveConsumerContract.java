package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.ConsumerContract;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.ConsumerHandle;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Subscription;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Adds the rules of a subscription's buffer to the contract. */
abstract class LiveConsumerContract extends ConsumerContract {
  private static final long MAX_BYTES = 4L * LARGE_BYTES;

  private static final int MEDIUM_BYTES = 10_000;
  private static final long THREE_MEDIUM_BYTES = 35_000;

  final EventTopic<Integer> topic;
  final List<Long> gaps = new CopyOnWriteArrayList<>();
  Buffer buffer = Buffer.of(Overflow.DROP_NEWEST).withBytes(MAX_BYTES);

  private final EventTopic<Bytes> payloads;
  private final List<Bytes> unreadable = new CopyOnWriteArrayList<>();
  private final List<String> counted = new CopyOnWriteArrayList<>();
  private final Calls calls;
  private int sent;
  private int filtered;

  LiveConsumerContract(EventBus bus, String name, Calls calls, Closing closing) {
    super(new Policies(calls, Failure.SKIPS, closing, MAX_BYTES));
    this.calls = calls;
    this.topic =
        new EventTopic<>(
            bus.topic(name, NUMBERS).raw(),
            NUMBERS,
            bus.peer(),
            (counter, times) -> counted.add(counter));
    this.payloads = bus.topic(name, Codec.bytes());
  }

  abstract ConsumerBuilder<Integer> builder();

  /** Returns whether events of other subjects count as delivered, or not at all. */
  boolean countsFilteredEvents() {
    return true;
  }

  @Override
  protected ConsumerHandle open(BatchHandler<Integer> handler) {
    ConsumerBuilder<Integer> builder =
        builder()
            .subject("wanted")
            .buffer(options.defaultBuffer ? Buffer.spilling() : buffer)
            .onMissed(gaps::add)
            .onUnreadable(event -> unreadable.add(event.bytes()))
            .giveUpOn(options.permanent);
    if (options.attempts > 1) {
      builder.retry(options.attempts, options.backoff);
    }
    options.timeout.ifPresent(builder::timeout);
    return options.maxBatch > 1
        ? builder.startBatch(options.maxBatch, handler)
        : builder.start(message -> handler.on(List.of(message)));
  }

  @Override
  protected CompletionStage<?> send(String key, Bytes payload) {
    sent++;
    return payloads.publish(payload, Meta.key(key).subject("wanted"));
  }

  @Override
  protected void awaitCounts(int finished, int running, int waiting) {
    if (calls == Calls.BY_KEY || options.maxBatch > 1) {
      // Once the filter has passed over these events, all earlier ones have reached the queue.
      // A single one could make up in the counts for an event that is still on its way there.
      for (int i = 0; i < 2; i++) {
        Wait.value(topic.publish(0, Meta.none().subject("unwanted")));
        filtered += countsFilteredEvents() ? 1 : 0;
      }
    }
    awaitBuffer(finished + running + filtered, 0, waiting);
  }

  /** Counts all that is not dropped, because events must not escape the limit as "delivered". */
  @Override
  protected long heldBytes() {
    awaitArrival();
    return (sent - 1 - counts().missed()) * LARGE_BYTES;
  }

  /** All events have arrived, so the held bytes can only fall. */
  @Override
  protected void assertHoldsAtMost(long maxBytes) {
    Wait.until("the excess is dropped", () -> heldBytes() <= maxBytes);
  }

  @Override
  protected List<Bytes> deadLetters() {
    return List.of();
  }

  final Subscription.Counts counts() {
    Subscription.Counts counts = ((Subscription) consumer).counts();
    assertThat(counts.delivered() + counts.missed() + counts.waiting()).isEqualTo(counts.offered());
    return counts;
  }

  private void awaitArrival() {
    Wait.until("all events have arrived", () -> counts().offered() == sent + filtered);
  }

  final void awaitBuffer(int delivered, int missed, int waiting) {
    awaitArrival();
    Wait.until(
        delivered + " are delivered, " + missed + " missed and " + waiting + " waiting",
        () -> {
          Subscription.Counts now = counts();
          return now.delivered() == delivered && now.missed() == missed && now.waiting() == waiting;
        });
  }

  /** Publishes the events 2 to 7 behind a blocked call, into a buffer that holds three. */
  private void overflow(Buffer policy, boolean byBytes) {
    buffer = byBytes ? policy.withBytes(THREE_MEDIUM_BYTES) : policy.withEvents(3);
    startBlocked();
    numbers(2, 7).forEach(number -> Wait.value(send("a", payload(number, MEDIUM_BYTES))));
  }

  @ParameterizedTest
  @CsvSource({
    "DROP_NEWEST, true, 2",
    "DROP_NEWEST, false, 2",
    "DROP_OLDEST, true, 5",
    "DROP_OLDEST, false, 5"
  })
  void aFullBufferDropsEventsAndReportsThem(Overflow policy, boolean byBytes, int firstKept) {
    overflow(Buffer.of(policy), byBytes);

    awaitBuffer(1, 3, 3);
    assertThat(counts().waitingBytes()).isBetween(3L * MEDIUM_BYTES, THREE_MEDIUM_BYTES);
    released.complete(null);

    assertHandled(1, firstKept, firstKept + 1, firstKept + 2);
    Wait.until("the loss is reported", () -> gaps.stream().mapToLong(gap -> gap).sum() == 3);
    assertThat(counts()).isEqualTo(new Subscription.Counts(7, 4, 3, 0, 0));
  }

  @Test
  void aFullBufferFailsAfterItsEventsIfAskedTo() {
    overflow(Buffer.of(Overflow.FAIL), true);
    Wait.until("the subscription has left the topic", () -> !topic.raw().peers().joined());

    released.complete(null);

    assertThat(Wait.failure(consumer.ended())).isInstanceOf(KaikuException.Overflowed.class);
    assertThat(handled).containsExactly(1, 2, 3, 4);
  }

  @Test
  void anOverflowEndsUnlimitedRetries() {
    options.attempts = Integer.MAX_VALUE;
    options.backoff = Duration.ofHours(1);
    overflow(Buffer.of(Overflow.FAIL), false);
    Wait.until("the subscription has left the topic", () -> !topic.raw().peers().joined());

    released.completeExceptionally(new IOException("down"));

    assertThat(Wait.failure(consumer.ended())).isInstanceOf(KaikuException.Overflowed.class);
    assertThat(handled).isEmpty();
  }

  @Test
  void droppingTheOldestKeepsTheNewestEventWhileARunningOneFillsTheBuffer() {
    buffer = Buffer.of(Overflow.DROP_OLDEST).withBytes(MEDIUM_BYTES * 3 / 2);
    start(this::blockFirst);
    Wait.value(send("a", payload(1, MEDIUM_BYTES)));
    Wait.value(blocked);

    numbers(2, 3).forEach(number -> Wait.value(send("a", payload(number, MEDIUM_BYTES))));

    awaitBuffer(1, 1, 1);
    released.complete(null);
    assertHandled(1, 3);
  }

  @Test
  void aFullBufferSpillsWithoutLoss() {
    overflow(Buffer.spilling(), true);
    awaitBuffer(1, 0, 6);

    released.complete(null);

    assertHandled(1, 2, 3, 4, 5, 6, 7);
    assertThat(counts()).isEqualTo(new Subscription.Counts(7, 7, 0, 0, 0));
  }

  @Test
  void anUnreadableEventOfARepeatedBatchIsReportedOnce() {
    options.maxBatch = 8;
    options.attempts = 2;
    start(
        message -> {
          blockFirst(message);
          assertThat(message.value() != 4 || message.attempt() == 2).isTrue();
        });
    publish("a", 1);
    Wait.value(blocked);
    publish("a", 2, -3, 4);
    awaitCounts(0, 1, 3);

    released.complete(null);

    assertHandled(1, 2, 4);
    assertThat(unreadable).containsExactly(NUMBERS.encode(-3));
    assertThat(counted).containsOnlyOnce("event.unreadable");
  }

  @Test
  void unlimitedRetriesEndAfterAStop() {
    options.attempts = Integer.MAX_VALUE;
    options.backoff = Duration.ofMillis(1);
    startBlocked();

    CompletionStage<?> stopped = consumer.stop();
    released.completeExceptionally(new IOException("down"));

    Wait.value(stopped);
    assertThat(handled).isEmpty();
    assertThat(counts()).isEqualTo(new Subscription.Counts(1, 1, 0, 0, 0));
  }
}
