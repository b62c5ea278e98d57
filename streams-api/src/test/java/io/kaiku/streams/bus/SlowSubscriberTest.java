package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.TopicMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** One subscriber stops reading, while others continue. */
@Tag("system")
class SlowSubscriberTest {
  private static final int EVENTS = 500;
  private static final int BUFFER = 50;
  private static final int BYTES = 1000;

  private static TestBuses network;
  private static EventBus writer;
  private static EventBus reader;

  @BeforeAll
  static void start() {
    network = new TestBuses();
    // A spilling subscriber would read numbered events on from the cache; see NumberedEventsTest.
    writer = network.onLoopback("eu", "kaiku.streams.topics.slow-SPILL.ordered = off");
    reader =
        network.onLoopback(
            "us",
            "kaiku.streams.subscription.max-spill-bytes = 400000",
            TestBuses.hostAndPort(writer));
  }

  @AfterAll
  static void stop() {
    writer.close();
    reader.close();
    network.close();
  }

  @ParameterizedTest
  @EnumSource(Overflow.class)
  void stallsNoOtherSubscriberAndIsNotifiedOfLoss(Overflow overflow) {
    EventTopic<String> read = reader.topic("slow-" + overflow, Codec.utf8());
    EventTopic<String> write = writer.topic("slow-" + overflow, Codec.utf8());
    EventTopic<String> other = reader.topic("other-" + overflow, Codec.utf8());
    AtomicInteger sameTopic = new AtomicInteger();
    AtomicInteger otherTopic = new AtomicInteger();
    OnDemandSubscriber slow = new OnDemandSubscriber();
    Subscription stalled = read.raw().subscribe(Buffer.of(overflow).withEvents(BUFFER), slow);
    read.subscribe(event -> sameTopic.incrementAndGet());
    other.subscribe(event -> otherTopic.incrementAndGet());
    for (int i = 0; i < EVENTS; i++) {
      Wait.value(write.publish(text(i)));
      Wait.value(writer.topic("other-" + overflow, Codec.utf8()).publish(text(i)));
    }
    Wait.until("the other subscriber has all events", () -> sameTopic.get() == EVENTS);
    Wait.until("the other topic has all events", () -> otherTopic.get() == EVENTS);
    assertThat(stalled.counts().delivered()).isZero();
    assertThat(stalled.counts().waitingBytes()).isLessThanOrEqualTo(bound(overflow));

    slow.request(Long.MAX_VALUE);
    if (overflow == Overflow.FAIL) {
      KaikuException.Overflowed failure = slow.failure();
      assertThat(failure).hasMessageContaining("overflow policy");
      assertThat(slow.values()).isEqualTo(texts(0, BUFFER));
      return;
    }
    Wait.until("everything is accounted for", () -> slow.accounted() == EVENTS);
    assertThat(slow.missed()).isEqualTo(stalled.counts().missed()).isPositive();
    assertThat(slow.sequence()).isEqualTo(sequence(overflow, (int) slow.missed()));
  }

  /** Returns the expected deliveries, with the gap at the start or at the end. */
  private static List<String> sequence(Overflow overflow, int missed) {
    List<String> sequence = new ArrayList<>();
    switch (overflow) {
      case DROP_OLDEST -> {
        sequence.add("missed " + missed);
        sequence.addAll(texts(missed, EVENTS));
      }
      case DROP_NEWEST, SPILL -> {
        sequence.addAll(texts(0, EVENTS - missed));
        sequence.add("missed " + missed);
      }
      case FAIL -> throw new AssertionError("the subscription ends");
    }
    return sequence;
  }

  private static long bound(Overflow overflow) {
    long own = BUFFER * (BYTES + 256L + 43); // with the content-type header
    return overflow == Overflow.SPILL ? own + 100_000 : own;
  }

  private static String text(int i) {
    return String.format(Locale.ROOT, "%0" + BYTES + "d", i);
  }

  private static List<String> texts(int from, int to) {
    return IntStream.range(from, to).mapToObj(SlowSubscriberTest::text).toList();
  }

  /** A subscriber whose demand the test controls. */
  private static final class OnDemandSubscriber implements Flow.Subscriber<Received> {
    private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
    private final CompletableFuture<KaikuException.Overflowed> failure = new CompletableFuture<>();
    private final List<Received> deliveries = new ArrayList<>();

    void request(long n) {
      Wait.value(subscription).request(n);
    }

    KaikuException.Overflowed failure() {
      return Wait.value(failure);
    }

    synchronized List<String> values() {
      return deliveries.stream().flatMap(OnDemandSubscriber::value).toList();
    }

    synchronized long missed() {
      return deliveries.stream().mapToLong(OnDemandSubscriber::missed).sum();
    }

    synchronized long accounted() {
      return values().size() + missed();
    }

    synchronized List<String> sequence() {
      return deliveries.stream()
          .map(one -> missed(one) > 0 ? "missed " + missed(one) : value(one).findFirst().get())
          .toList();
    }

    private static Stream<String> value(Received delivery) {
      return delivery instanceof TopicMessage message
          ? Stream.of(message.data().utf8())
          : Stream.of();
    }

    private static long missed(Received delivery) {
      return delivery instanceof Received.Missed missed ? missed.count() : 0;
    }

    @Override
    public void onSubscribe(Flow.Subscription offered) {
      subscription.complete(offered);
    }

    @Override
    public synchronized void onNext(Received delivery) {
      deliveries.add(delivery);
    }

    @Override
    public void onError(Throwable cause) {
      failure.complete((KaikuException.Overflowed) cause);
    }

    @Override
    public void onComplete() {}
  }
}
