package io.kaiku.streams.bus;

import io.kaiku.harness.Wait;
import io.kaiku.netty.testing.TckAdapter;
import io.kaiku.streams.testing.TckEnvironment;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.Flow;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.reactivestreams.tck.flow.FlowPublisherVerification;

/** Runs the Reactive Streams TCK on named subscriptions. */
@Tag("long")
class DurablePublisherTckTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private static Path directory;

  @TestFactory
  Stream<DynamicTest> aSubscription() {
    DurableTopic<Integer> orders =
        Orders.of(BUSES.start("", Orders.keptIn(directory) + "streams.shutdown-timeout = 2s"));
    Orders.numbers(1, 200).stream().map(orders::publish).toList().forEach(Wait::value);
    return TckAdapter.rules(() -> new Verification(orders));
  }

  /**
   * Gives each subscriber a subscription of its own. That has no end, so its consumer is stopped
   * after the required number of events.
   */
  public static final class Verification
      extends FlowPublisherVerification<AcknowledgeableMessage<Integer>> {
    private final DurableTopic<Integer> orders;

    Verification(DurableTopic<Integer> orders) {
      super(new TckEnvironment());
      this.orders = orders;
    }

    @Override
    public Flow.Publisher<AcknowledgeableMessage<Integer>> createFlowPublisher(long elements) {
      return subscriber ->
          orders
              .consumer(UUID.randomUUID().toString())
              .from(elements == 0 ? Start.now() : Start.beginning())
              .publisher()
              .subscribe(subscriber == null ? null : new Acknowledger(subscriber, elements));
    }

    @Override
    public Flow.Publisher<AcknowledgeableMessage<Integer>> createFailedFlowPublisher() {
      try (EventBus stopped = BUSES.start("", "")) {
        return Orders.of(stopped).consumer("billing").publisher();
      }
    }
  }

  /** Passes on all signals and the subscription unchanged. */
  private static final class Acknowledger
      implements Flow.Subscriber<AcknowledgeableMessage<Integer>> {
    private final Flow.Subscriber<? super AcknowledgeableMessage<Integer>> target;
    private DemandTarget<?> subscription;
    private long remaining;

    Acknowledger(Flow.Subscriber<? super AcknowledgeableMessage<Integer>> target, long elements) {
      this.target = target;
      this.remaining = elements;
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
      subscription = (DemandTarget<?>) started;
      target.onSubscribe(started);
      if (remaining == 0) {
        subscription.stopConsumer();
      }
    }

    @Override
    public void onNext(AcknowledgeableMessage<Integer> message) {
      message.acknowledge();
      target.onNext(message);
      if (--remaining == 0) {
        subscription.stopConsumer();
      }
    }

    @Override
    public void onError(Throwable cause) {
      target.onError(cause);
    }

    @Override
    public void onComplete() {
      target.onComplete();
    }
  }
}
