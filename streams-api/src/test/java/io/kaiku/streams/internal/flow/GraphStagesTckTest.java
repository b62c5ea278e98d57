package io.kaiku.streams.internal.flow;

import io.kaiku.harness.Wait;
import io.kaiku.netty.testing.TckAdapter;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.stream.Stream;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.tck.TestEnvironment;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.reactivestreams.tck.flow.FlowSubscriberBlackboxVerification;

/** Runs the Reactive Streams TCK against the adapters. */
@Tag("system")
class GraphStagesTckTest {
  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "tck");
  }

  @TestFactory
  Stream<DynamicTest> subscriberSinkIsAValidPublisher() {
    return TckAdapter.rules(SinkVerification::new);
  }

  @TestFactory
  Stream<DynamicTest> asyncPublisherIsAValidPublisher() {
    return TckAdapter.rules(AsyncPublisherVerification::new);
  }

  @TestFactory
  Stream<DynamicTest> publisherSourceIsAValidSubscriber() {
    return TckAdapter.rules(SourceVerification::new);
  }

  /** Verifies {@link SubscriberSink} as a publisher. */
  public static class SinkVerification extends FlowPublisherVerification<Long> {

    /**
     * Leaves the poll interval equal to the timeout. TCK 1.0.4 stops waiting for an error after its
     * first poll, so a shorter interval would race the clock.
     */
    public SinkVerification() {
      super(new TestEnvironment(5_000, 50));
    }

    @Override
    public Flow.Publisher<Long> createFlowPublisher(long elements) {
      return publisherOf(
          elements == Long.MAX_VALUE
              ? Source.repeat(1L)
              : Source.fromIterator(
                  () -> Stream.iterate(0L, i -> i + 1).limit(elements).iterator()));
    }

    @Override
    public Flow.Publisher<Long> createFailedFlowPublisher() {
      return publisherOf(Source.failed(new IllegalStateException("failed")));
    }

    private static Flow.Publisher<Long> publisherOf(Source<Long, NotUsed> source) {
      return subscriber -> {
        java.util.Objects.requireNonNull(subscriber, "subscriber");
        source.runWith(Sink.fromGraph(new SubscriberSink<Long, Long>(subscriber, i -> i)), system);
      };
    }
  }

  /** Verifies {@link AsyncPublisher} on top of that publisher. */
  public static final class AsyncPublisherVerification extends SinkVerification {
    @Override
    public Flow.Publisher<Long> createFlowPublisher(long elements) {
      return new AsyncPublisher<>(super.createFlowPublisher(elements), 4);
    }

    @Override
    public Flow.Publisher<Long> createFailedFlowPublisher() {
      return new AsyncPublisher<>(super.createFailedFlowPublisher(), 4);
    }
  }

  /** Verifies the subscriber inside a running {@link PublisherSource}. */
  public static final class SourceVerification extends FlowSubscriberBlackboxVerification<Integer> {

    /**
     * Leaves the poll interval equal to the timeout. TCK 1.0.4 stops waiting for an error after its
     * first poll, so a shorter interval would race the clock.
     */
    public SourceVerification() {
      super(new TestEnvironment(5_000, 50));
    }

    @Override
    public Flow.Subscriber<Integer> createFlowSubscriber() {
      CompletableFuture<Flow.Subscriber<? super Integer>> subscriberOfSource =
          new CompletableFuture<>();
      Source.fromGraph(
              new PublisherSource<Integer, Integer>(subscriberOfSource::complete, 4, i -> i))
          .runWith(Sink.ignore(), system);
      return narrow(Wait.value(subscriberOfSource));
    }

    @Override
    public Integer createElement(int element) {
      return element;
    }

    private static Flow.Subscriber<Integer> narrow(Flow.Subscriber<? super Integer> wide) {
      return new Flow.Subscriber<>() {
        @Override
        public void onSubscribe(Flow.Subscription subscription) {
          wide.onSubscribe(subscription);
        }

        @Override
        public void onNext(Integer element) {
          wide.onNext(element);
        }

        @Override
        public void onError(Throwable cause) {
          wide.onError(cause);
        }

        @Override
        public void onComplete() {
          wide.onComplete();
        }
      };
    }
  }
}
