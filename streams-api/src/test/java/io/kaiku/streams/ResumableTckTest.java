package io.kaiku.streams;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.netty.testing.TckAdapter;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.testing.TckEnvironment;
import io.kaiku.streams.testing.TestBuses;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.reactivestreams.tck.flow.FlowSubscriberBlackboxVerification;

/** The Reactive Streams TCK, on resumable substreams between two peers. */
@Tag("long")
class ResumableTckTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final String SETTINGS = "kaiku.node.shutdown.flush-timeout = 100ms";
  private static final EventBus SERVER = BUSES.start("", SETTINGS);
  private static final Peer CLIENT = BUSES.start("", SETTINGS, SERVER).peer();
  private static final AtomicInteger PROTOCOLS = new AtomicInteger();

  @TestFactory
  Stream<DynamicTest> theInputIsAValidPublisher() {
    return TckAdapter.rules(PublisherVerification::new);
  }

  @TestFactory
  Stream<DynamicTest> theOutputIsAValidSubscriber() {
    return TckAdapter.rules(SubscriberVerification::new);
  }

  /** Returns the opener's and the acceptor's side of a new substream. */
  private static List<PeerSubstream> open() {
    String protocol = "/test/" + PROTOCOLS.incrementAndGet();
    var accepted = new CompletableFuture<PeerSubstream>();
    var unused = SERVER.peer().acceptResumable(accepted::complete, protocol);
    return List.of(
        Wait.value(CLIENT.openResumable(SERVER.peer().id(), protocol)), Wait.value(accepted));
  }

  public static final class PublisherVerification extends FlowPublisherVerification<Bytes> {
    public PublisherVerification() {
      super(new TckEnvironment());
    }

    /**
     * A byte stream merges chunks, so each byte is sent when the previous one has been delivered.
     */
    @Override
    public Flow.Publisher<Bytes> createFlowPublisher(long elements) {
      List<PeerSubstream> sides = open();
      var source = new SubmissionPublisher<Bytes>();
      source.subscribe(sides.getLast().subscriber());
      var left = new AtomicLong(elements);
      Runnable sendNext =
          () -> {
            if (left.getAndDecrement() > 0) {
              source.submit(Bytes.utf8("x"));
            }
            if (left.get() <= 0) {
              source.close();
            }
          };
      sendNext.run();
      return subscriber ->
          sides
              .getFirst()
              .publisherInPlace()
              .subscribe(new Observed(Objects.requireNonNull(subscriber), sendNext));
    }

    @Override
    public Flow.Publisher<Bytes> createFailedFlowPublisher() {
      List<PeerSubstream> sides = open();
      sides.getLast().reset(ErrorCode.NO_ERROR);
      Wait.value(sides.getFirst().closed());
      return sides.getFirst().publisherInPlace();
    }
  }

  private record Observed(Flow.Subscriber<? super Bytes> target, Runnable onDelivered)
      implements Flow.Subscriber<Bytes> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      target.onSubscribe(subscription);
    }

    @Override
    public void onNext(Bytes chunk) {
      onDelivered.run();
      target.onNext(chunk);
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

  public static final class SubscriberVerification
      extends FlowSubscriberBlackboxVerification<Bytes> {
    public SubscriberVerification() {
      super(new TckEnvironment());
    }

    @Override
    public Flow.Subscriber<Bytes> createFlowSubscriber() {
      return open().getFirst().subscriber();
    }

    @Override
    public Bytes createElement(int element) {
      return Bytes.utf8("element " + element);
    }
  }
}
