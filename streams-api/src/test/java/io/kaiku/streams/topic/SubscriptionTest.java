package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.testing.CallbackSubscriber;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Flow;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

class SubscriptionTest {
  private static final PeerId PEER = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();

  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private final MessageBuffer.SpillBudget spillBudget = new MessageBuffer.SpillBudget(8 * 1_000);
  private final List<PubSub.Sink> sinks = new ArrayList<>();
  private long missed;
  private int leaveCount;

  private static TopicMessage message(String text) {
    return new TopicMessage("t", Bytes.utf8(text), Optional.empty(), PEER, Bytes.utf8(text), 0);
  }

  /** Subscribes to a fake topic whose messages the test delivers. */
  private Subscription subscribe(Buffer options, Flow.Subscriber<? super Received> subscriber) {
    Subscription subscription =
        new Subscription(
            "t",
            options,
            spillBudget,
            null,
            evicted -> {},
            FlowReceiver.raw(subscriber),
            tasks::add);
    subscription.start(
        sink -> {
          sinks.add(sink);
          return () -> {
            leaveCount++;
            sinks.remove(sink);
          };
        });
    return subscription;
  }

  private void deliver(String text, boolean own) {
    Bytes data = Bytes.utf8(text);
    Delivered message = new Delivered(data, GossipMessage.unsigned("t", data), PEER);
    List.copyOf(sinks).forEach(sink -> missed += sink.deliver(message, own, 0));
  }

  private void deliver(int from, int to) {
    IntStream.range(from, to).forEach(i -> deliver("m" + i, false));
  }

  private void run() {
    for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
      task.run();
    }
  }

  private static List<String> texts(int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> "m" + i).toList();
  }

  @Test
  void dropOldestReportsTheGapBeforeTheRemainingMessages() {
    ManualSubscriber slow = new ManualSubscriber(0);
    subscribe(new Buffer(Overflow.DROP_OLDEST, 3, 10_000, false), slow);
    deliver(0, 10);
    run();
    assertThat(slow.events()).isEmpty();
    slow.request(2);
    run();
    assertThat(slow.events()).containsExactly(new Received.Missed(7), message("m7"));
    deliver(10, 12);
    slow.request(10);
    run();
    assertThat(slow.texts()).containsExactly("m7", "m9", "m10", "m11");
    assertThat(slow.events().get(2)).isEqualTo(new Received.Missed(1));
    assertThat(missed).isEqualTo(8);
  }

  @Test
  void dropNewestReportsEachGapAtItsPosition() {
    ManualSubscriber slow = new ManualSubscriber(0);
    subscribe(new Buffer(Overflow.DROP_NEWEST, 3, 10_000, false), slow);
    deliver(0, 5);
    slow.request(1);
    run();
    deliver(5, 7);
    slow.request(Long.MAX_VALUE);
    run();
    deliver(7, 8);
    run();
    assertThat(slow.events())
        .containsExactly(
            message("m0"),
            message("m1"),
            message("m2"),
            new Received.Missed(2),
            message("m5"),
            new Received.Missed(1),
            message("m7"));
  }

  @Test
  void failDeliversTheBufferAndThenTheError() {
    ManualSubscriber slow = new ManualSubscriber(0);
    subscribe(new Buffer(Overflow.FAIL, 2, 10_000, false), slow);
    deliver(0, 5);
    assertThat(leaveCount).isOne();
    slow.request(1);
    run();
    assertThat(slow.error()).isNull();
    slow.request(5);
    run();
    assertThat(slow.texts()).isEqualTo(texts(0, 2));
    assertThat(slow.error())
        .isInstanceOf(KaikuException.Overflowed.class)
        .hasMessageContaining("2 events");
    assertThat(leaveCount).isOne();
  }

  @Test
  void spillingUsesAtMostItsShareAndReleasesIt() {
    ManualSubscriber slow = new ManualSubscriber(0);
    Subscription subscription = subscribe(Buffer.spilling().withEvents(2).withBytes(10_000), slow);
    deliver(0, 20);
    run();
    int inShare = 2_000 / (Buffer.EVENT_BYTES + 2);
    assertThat(subscription.counts().waiting()).isEqualTo(2 + inShare);
    assertThat(spillBudget.used()).isEqualTo(inShare * (Buffer.EVENT_BYTES + 2L));
    slow.request(Long.MAX_VALUE);
    run();
    assertThat(slow.texts()).isEqualTo(texts(0, 2 + inShare));
    assertThat(slow.missed()).isEqualTo(20 - 2 - inShare);
    assertThat(spillBudget.used()).isZero();
  }

  @ParameterizedTest
  @EnumSource(Overflow.class)
  void closeReleasesBufferedAndSpilledMessages(Overflow overflow) {
    ManualSubscriber slow = new ManualSubscriber(0);
    Subscription subscription = subscribe(new Buffer(overflow, 2, 10_000, false), slow);
    deliver(0, 2);
    subscription.close();
    run();
    assertThat(slow.isComplete()).isTrue();
    assertThat(slow.events()).isEmpty();
    assertThat(spillBudget.used()).isZero();
    assertThat(subscription.counts().waitingBytes()).isZero();
    assertThat(leaveCount).isOne();
    deliver(2, 4);
    run();
    assertThat(slow.events()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(
      value = Overflow.class,
      names = {"DROP_OLDEST", "DROP_NEWEST", "SPILL"})
  void everyMessageIsDeliveredOrMissed(Overflow overflow) {
    ManualSubscriber slow = new ManualSubscriber(0);
    ManualSubscriber fast = ManualSubscriber.eager();
    Subscription subscription = subscribe(new Buffer(overflow, 7, 2_000, false), slow);
    subscribe(new Buffer(overflow, 1_024, 1 << 24, false), fast);
    for (int i = 0; i < 100; i++) {
      deliver(10 * i, 10 * i + 10);
      if (i % 3 == 0) {
        slow.request(i % 13 + 1);
      }
      run();
      Subscription.Counts counts = subscription.counts();
      assertThat(counts.offered())
          .isEqualTo(counts.delivered() + counts.missed() + counts.waiting());
      assertThat(counts.waitingBytes()).isLessThanOrEqualTo(2_000 + 2_000);
    }
    slow.request(Long.MAX_VALUE);
    run();
    assertThat(slow.texts().size() + slow.missed()).isEqualTo(1_000);
    assertThat(slow.missed()).isPositive();
    assertThat(fast.texts()).isEqualTo(texts(0, 1_000));
  }

  @Test
  void aMessageLargerThanTheBufferIsMissedWithoutEmptyingIt() {
    ManualSubscriber slow = new ManualSubscriber(0);
    subscribe(new Buffer(Overflow.DROP_OLDEST, 3, 600, false), slow);
    deliver(0, 1);
    deliver("x".repeat(700), false);
    slow.request(5);
    run();
    assertThat(slow.events()).containsExactly(message("m0"), new Received.Missed(1));
  }

  static List<Throwable> subscriberFailures() {
    return List.of(new IllegalStateException("on purpose"), new AssertionError("on purpose"));
  }

  @ParameterizedTest
  @MethodSource("subscriberFailures")
  void aSubscriberThatThrowsEndsOnlyItself(Throwable thrown) {
    ManualSubscriber other = ManualSubscriber.eager();
    subscribe(
        new Buffer(Overflow.FAIL, 1_024, 1 << 24, false),
        new CallbackSubscriber<>(
            5,
            event -> {
              if (thrown instanceof Error error) {
                throw error;
              }
              throw (RuntimeException) thrown;
            }));
    subscribe(new Buffer(Overflow.FAIL, 1_024, 1 << 24, false), other);
    deliver(0, 2);
    run();
    deliver(2, 4);
    run();
    assertThat(leaveCount).isOne();
    assertThat(other.texts()).isEqualTo(texts(0, 4));
  }

  @Test
  void aDemandThatIsNotPositiveEndsTheSubscription() {
    ManualSubscriber wrong = new ManualSubscriber(0);
    subscribe(new Buffer(Overflow.DROP_OLDEST, 1_024, 1 << 24, false), wrong);
    run();
    wrong.request(0);
    run();
    assertThat(wrong.error()).isInstanceOf(IllegalArgumentException.class);
    assertThat(leaveCount).isOne();
  }

  @Test
  void ownMessagesAreDeliveredOnlyIfEnabled() {
    ManualSubscriber withOwn = ManualSubscriber.eager();
    ManualSubscriber other = ManualSubscriber.eager();
    subscribe(new Buffer(Overflow.FAIL, 1_024, 1 << 24, false), other);
    subscribe(new Buffer(Overflow.FAIL, 1_024, 1 << 24, true), withOwn);
    deliver("mine", true);
    run();
    assertThat(withOwn.texts()).containsExactly("mine");
    assertThat(other.texts()).isEmpty();
  }

  @Test
  void completionFollowsTheBufferedMessages() {
    ManualSubscriber slow = new ManualSubscriber(0);
    subscribe(new Buffer(Overflow.FAIL, 1_024, 1 << 24, false), slow);
    deliver(0, 2);
    sinks.forEach(PubSub.Sink::complete);
    run();
    assertThat(slow.isComplete()).isFalse();
    slow.request(2);
    run();
    assertThat(slow.texts()).isEqualTo(texts(0, 2));
    assertThat(slow.isComplete()).isTrue();
  }
}
