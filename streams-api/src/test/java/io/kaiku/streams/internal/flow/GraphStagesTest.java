package io.kaiku.streams.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.testing.CallbackSubscriber;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.SinkQueueWithCancel;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class GraphStagesTest {
  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "stages");
  }

  /** A publisher that records demand, and whose elements the test emits. */
  private static final class ManualPublisher implements Flow.Publisher<Integer>, Flow.Subscription {
    final AtomicLong requested = new AtomicLong();
    final CompletableFuture<Flow.Subscriber<? super Integer>> subscriber =
        new CompletableFuture<>();
    final CompletableFuture<Void> cancelled = new CompletableFuture<>();

    @Override
    public void subscribe(Flow.Subscriber<? super Integer> target) {
      target.onSubscribe(this);
      subscriber.complete(target);
    }

    @Override
    public void request(long n) {
      requested.addAndGet(n);
    }

    @Override
    public void cancel() {
      cancelled.complete(null);
    }
  }

  private static SinkQueueWithCancel<Integer> pulled(ManualPublisher publisher, int prefetch) {
    return Source.fromGraph(new PublisherSource<Integer, Integer>(publisher, prefetch, i -> i))
        .runWith(Sink.<Integer>queue(1), system);
  }

  @Test
  void everythingArrivesInOrderBetweenTwoThreads() {
    List<Integer> all = IntStream.range(0, 100_000).boxed().toList();
    SubmissionPublisher<Integer> publisher = new SubmissionPublisher<>();
    CompletionStage<List<Integer>> received =
        Source.fromGraph(new PublisherSource<Integer, Integer>(publisher, 8, i -> i))
            .runWith(Sink.seq(), system);
    Wait.until("subscribed", publisher::hasSubscribers);
    all.forEach(publisher::submit);
    publisher.close();

    assertThat(Wait.value(received)).isEqualTo(all);
  }

  @Test
  void sourceRequestsAtMostItsPrefetch() {
    ManualPublisher publisher = new ManualPublisher();
    SinkQueueWithCancel<Integer> queue = pulled(publisher, 4);
    var subscriber = Wait.value(publisher.subscriber);
    for (int i = 0; i < 4; i++) {
      subscriber.onNext(i);
    }
    assertThat(Wait.value(queue.pull())).contains(0);
    assertThat(Wait.value(queue.pull())).contains(1);
    Wait.until("more elements are requested", () -> publisher.requested.get() > 4);

    assertThat(publisher.requested.get()).isLessThanOrEqualTo(4 + 4);
    queue.cancel();
    Wait.value(publisher.cancelled);
  }

  @Test
  void publisherThatExceedsDemandFailsTheSourceAndIsCancelled() {
    ManualPublisher publisher = new ManualPublisher();
    SinkQueueWithCancel<Integer> queue = pulled(publisher, 2);
    var subscriber = Wait.value(publisher.subscriber);
    for (int i = 0; i < 20; i++) {
      subscriber.onNext(i);
    }
    Wait.value(publisher.cancelled);

    assertThatThrownBy(
            () -> {
              while (Wait.value(queue.pull()).isPresent()) {
                assertThat(publisher.cancelled).isDone();
              }
            })
        .hasMessageContaining("requested");
  }

  @Test
  void errorFailsTheSourceWithoutAnyElement() {
    ManualPublisher publisher = new ManualPublisher();
    CompletionStage<Integer> received =
        Source.fromGraph(new PublisherSource<Integer, Integer>(publisher, 2, i -> i))
            .runWith(Sink.head(), system);
    Wait.value(publisher.subscriber).onError(new IllegalStateException("broken"));

    assertThatThrownBy(() -> Wait.value(received)).hasMessageContaining("broken");
  }

  @Test
  void sinkPullsOnlyWhatItsSubscriberRequests() {
    AtomicLong produced = new AtomicLong();
    LinkedBlockingQueue<Long> received = new LinkedBlockingQueue<>();
    var subscriber = new CallbackSubscriber<Long>(0, received::add);
    Source.repeat(1)
        .map(unused -> produced.incrementAndGet())
        .runWith(Sink.fromGraph(new SubscriberSink<Long, Long>(subscriber, i -> i)), system);
    Wait.value(subscriber.subscription).request(3);
    Wait.until("three elements are delivered", () -> received.size() == 3);
    Wait.value(subscriber.subscription).request(2);
    Wait.until("two more elements are delivered", () -> received.size() == 5);

    assertThat(produced.get()).isLessThanOrEqualTo(6);
    Wait.value(subscriber.subscription).cancel();
  }

  @Test
  void conversionsCopyOnlyWhenNecessary() {
    byte[] array = {1, 2, 3, 4};

    assertThat(ByteStrings.of(Bytes.wrap(array, 1, 2)).toArray()).containsExactly(2, 3);
    assertThat(ByteStrings.toBytes(ByteString.fromArrayUnsafe(array)).array()).isSameAs(array);
    assertThat(ByteStrings.toBytes(ByteString.fromArrayUnsafe(array, 1, 2)))
        .isEqualTo(Bytes.fromHex("0203"));
    assertThat(ByteStrings.toBytes(ByteString.fromString("ab").concat(ByteString.fromString("cd"))))
        .isEqualTo(Bytes.utf8("abcd"));
  }
}
