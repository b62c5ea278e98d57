package io.kaiku.streams.datagram;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.netty.testing.TckAdapter;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.testing.TckEnvironment;
import io.kaiku.streams.testing.TestBuses;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.JavaFlowSupport;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.reactivestreams.tck.flow.FlowSubscriberBlackboxVerification;

/** The Reactive Streams TCK, on datagrams between two peers whose transport loses none. */
class DatagramsTckTest {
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

  /** Returns the opener's and the acceptor's side of a new flow. */
  private static List<PeerDatagrams> open() {
    String protocol = "/test/" + PROTOCOLS.incrementAndGet();
    var accepted = new CompletableFuture<PeerDatagrams>();
    var unused = SERVER.peer().acceptDatagrams(accepted::complete, protocol);
    return List.of(
        Wait.value(CLIENT.openDatagrams(SERVER.peer().id(), protocol)), Wait.value(accepted));
  }

  public static final class PublisherVerification extends FlowPublisherVerification<Bytes> {
    public PublisherVerification() {
      super(new TckEnvironment());
    }

    /** Datagrams have no back-pressure, so it sends only as many as the buffers hold. */
    @Override
    public Flow.Publisher<Bytes> createFlowPublisher(long elements) {
      List<PeerDatagrams> sides = open();
      Source.repeat(Bytes.utf8("x"))
          .take(Math.min(elements, 200))
          .runWith(
              JavaFlowSupport.Sink.fromSubscriber(sides.getLast().subscriber()), BUSES.system());
      return sides.getFirst().publisher();
    }

    /** A publisher that already has its subscriber fails the next. */
    @Override
    public Flow.Publisher<Bytes> createFailedFlowPublisher() {
      List<PeerDatagrams> sides = open();
      sides.getFirst().publisher().subscribe(sides.getFirst().subscriber());
      return sides.getFirst().publisher();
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
