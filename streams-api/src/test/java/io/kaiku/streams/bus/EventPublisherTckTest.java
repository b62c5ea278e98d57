package io.kaiku.streams.bus;

import io.kaiku.harness.Wait;
import io.kaiku.netty.testing.TckAdapter;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TckEnvironment;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import java.util.concurrent.Flow;
import java.util.function.BiFunction;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.reactivestreams.tck.flow.support.Function;

/** Runs the Reactive Streams TCK on the publishers of a topic. */
class EventPublisherTckTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final Buffer BUFFER = Buffer.of(Overflow.FAIL);

  @TestFactory
  Stream<DynamicTest> theMessagesOfAConsumer() {
    return TckAdapter.rules(
        () ->
            new Verification<>(10, (topic, buffer) -> topic.consumer().buffer(buffer).publisher()));
  }

  @TestFactory
  @Tag("long")
  Stream<DynamicTest> theMessagesOfARawTopic() {
    return TckAdapter.rules(
        () -> new Verification<>(100, (topic, buffer) -> topic.raw().publisher(buffer)));
  }

  /** Gives each subscriber a bus of its own, because a topic completes only when its bus stops. */
  public static final class Verification<T> extends FlowPublisherVerification<T> {
    /** No rule reads more elements. */
    private static final int MAX_EVENTS = 200;

    private final int repetitions;
    private final BiFunction<EventTopic<String>, Buffer, Flow.Publisher<T>> publisherOf;

    Verification(
        int repetitions, BiFunction<EventTopic<String>, Buffer, Flow.Publisher<T>> publisherOf) {
      super(new TckEnvironment());
      this.repetitions = repetitions;
      this.publisherOf = publisherOf;
    }

    /** Each repetition starts a bus. */
    @Override
    public void stochasticTest(int suggested, Function<Integer, Void> body) throws Throwable {
      super.stochasticTest(repetitions, body);
    }

    @Override
    public Flow.Publisher<T> createFlowPublisher(long elements) {
      return subscriber -> {
        EventBus bus = BUSES.start("", "");
        EventTopic<String> topic = bus.topic("tck", Codec.utf8());
        publisherOf.apply(topic, BUFFER).subscribe(subscriber);
        LongStream.range(0, Math.min(elements, MAX_EVENTS))
            .forEach(i -> Wait.value(topic.publish("event " + i)));
        var unused = bus.stop();
      };
    }

    @Override
    public Flow.Publisher<T> createFailedFlowPublisher() {
      EventTopic<String> topic = BUSES.start("", "").topic("tck", Codec.utf8());
      return subscriber -> {
        publisherOf.apply(topic, BUFFER.withBytes(257)).subscribe(subscriber);
        Wait.value(topic.publish("more than the buffer holds"));
      };
    }
  }
}
