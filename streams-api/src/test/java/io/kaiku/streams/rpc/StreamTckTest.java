package io.kaiku.streams.rpc;

import io.kaiku.harness.Wait;
import io.kaiku.netty.testing.TckAdapter;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.testing.TckEnvironment;
import io.kaiku.streams.testing.TestBuses;
import java.util.ArrayList;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.FlowAdapters;
import org.reactivestreams.example.unicast.RangePublisher;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.reactivestreams.tck.flow.FlowSubscriberBlackboxVerification;

/** The publishers and the subscriber that RPC gives to an application, over real calls. */
class StreamTckTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  private static final EventBus SERVER = BUSES.start("", "kaiku.streams.shutdown-timeout = 0s");
  private static final Numbers CLIENT = BUSES.start("", "", SERVER).rpc().client(Numbers.class);
  private static final Map<String, CompletableFuture<Flow.Publisher<Integer>>> RECEIVED =
      new ConcurrentHashMap<>();

  private static final Queue<CompletableFuture<Void>> OPEN = new ConcurrentLinkedQueue<>();

  interface Numbers {
    Flow.Publisher<Integer> count(int elements);

    CompletionStage<Void> receive(String id, Flow.Publisher<Integer> numbers);
  }

  @BeforeAll
  static void serve() {
    SERVER
        .rpc()
        .serve(
            Numbers.class,
            new Numbers() {
              @Override
              public Flow.Publisher<Integer> count(int elements) {
                if (elements < 0) {
                  throw new CallException(CallException.Code.OUT_OF_RANGE, "negative");
                }
                return range(elements);
              }

              @Override
              public CompletionStage<Void> receive(String id, Flow.Publisher<Integer> numbers) {
                Objects.requireNonNull(RECEIVED.remove(id)).complete(numbers);
                return new CompletableFuture<>();
              }
            });
  }

  private static Flow.Publisher<Integer> range(long elements) {
    return FlowAdapters.toFlowPublisher(new RangePublisher(0, (int) elements));
  }

  @TestFactory
  Stream<DynamicTest> theResponseOfACallIsAValidPublisher() {
    return TckAdapter.rules(ResponseVerification::new);
  }

  @TestFactory
  Stream<DynamicTest> theRequestStreamInAServerIsAValidPublisher() {
    return TckAdapter.rules(RequestVerification::new);
  }

  @TestFactory
  Stream<DynamicTest> theReaderOfAnApplicationsStreamIsAValidSubscriber() {
    return TckAdapter.rules(SubscriberVerification::new);
  }

  public static class ResponseVerification extends FlowPublisherVerification<Integer> {
    public ResponseVerification() {
      super(new TckEnvironment());
    }

    @Override
    public long maxElementsFromPublisher() {
      return Integer.MAX_VALUE;
    }

    @Override
    public Flow.Publisher<Integer> createFlowPublisher(long elements) {
      return CLIENT.count((int) elements);
    }

    @Override
    public Flow.Publisher<Integer> createFailedFlowPublisher() {
      return CLIENT.count(-1);
    }
  }

  /** Makes a call for each subscriber, because the stream of one call allows only one. */
  public static final class RequestVerification extends ResponseVerification {
    @Override
    public Flow.Publisher<Integer> createFlowPublisher(long elements) {
      return subscriber -> receive(range(elements)).subscribe(subscriber);
    }

    @Override
    public Flow.Publisher<Integer> createFailedFlowPublisher() {
      Flow.Publisher<Integer> used = receive(range(0));
      used.subscribe(CallbackSubscriber.into(new ArrayList<>()));
      return used;
    }

    private static Flow.Publisher<Integer> receive(Flow.Publisher<Integer> sent) {
      String id = UUID.randomUUID().toString();
      var received = new CompletableFuture<Flow.Publisher<Integer>>();
      RECEIVED.put(id, received);
      // The TCK abandons its streams, and the open calls are limited.
      OPEN.add(CLIENT.receive(id, sent).toCompletableFuture());
      if (OPEN.size() > 32) {
        OPEN.remove().cancel(false);
      }
      return Wait.value(received);
    }
  }

  public static final class SubscriberVerification
      extends FlowSubscriberBlackboxVerification<Integer> {
    public SubscriberVerification() {
      super(new TckEnvironment());
    }

    @Override
    @SuppressWarnings("unchecked") // It accepts all integers.
    public Flow.Subscriber<Integer> createFlowSubscriber() {
      var subscriber = new CompletableFuture<Flow.Subscriber<? super Integer>>();
      var unused = RequestVerification.receive(subscriber::complete);
      return (Flow.Subscriber<Integer>) Wait.value(subscriber);
    }

    @Override
    public Integer createElement(int element) {
      return element;
    }
  }
}
