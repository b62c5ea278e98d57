package io.kaiku.streams.bus;

import io.kaiku.harness.Wait;
import io.kaiku.netty.testing.TckAdapter;
import io.kaiku.streams.testing.TckEnvironment;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.concurrent.Flow;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.reactivestreams.tck.flow.FlowPublisherVerification;

/** Runs the Reactive Streams TCK on replays. */
@Tag("long")
class EventReplayTckTest {
  private static final int EVENTS = 200;
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private static Path directory;

  @TestFactory
  Stream<DynamicTest> aReplay() {
    DurableTopic<Integer> orders = Orders.of(BUSES.start("", Orders.keptIn(directory)));
    Orders.numbers(1, EVENTS).stream()
        .map(number -> orders.publish(number, Meta.none().subject("n" + number)))
        .toList()
        .forEach(Wait::value);
    return TckAdapter.rules(() -> new Verification(orders));
  }

  /** Selects the required number of events by their subjects. */
  public static final class Verification extends FlowPublisherVerification<Message<Integer>> {
    private final DurableTopic<Integer> orders;

    Verification(DurableTopic<Integer> orders) {
      super(new TckEnvironment());
      this.orders = orders;
    }

    @Override
    public Flow.Publisher<Message<Integer>> createFlowPublisher(long elements) {
      EventReplay<Integer> replay = orders.replay(Start.beginning()).subject("none");
      for (int number = 1; number <= Math.min(elements, EVENTS); number++) {
        replay = replay.subject("n" + number);
      }
      return replay;
    }

    @Override
    public Flow.Publisher<Message<Integer>> createFailedFlowPublisher() {
      try (EventBus stopped = BUSES.start("", "")) {
        return Orders.of(stopped).replay(Start.beginning());
      }
    }
  }
}
