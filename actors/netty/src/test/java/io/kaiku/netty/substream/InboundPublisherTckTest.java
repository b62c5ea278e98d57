package io.kaiku.netty.substream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.testing.TckAdapter;
import java.util.concurrent.Flow;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.tck.TestEnvironment;
import org.reactivestreams.tck.flow.FlowPublisherVerification;

class InboundPublisherTckTest {
  @AutoClose private static TestSubstreamExecutor executor;

  @BeforeAll
  static void start() {
    executor = new TestSubstreamExecutor();
  }

  @TestFactory
  Stream<DynamicTest> rules() {
    return TckAdapter.rules(Rules::new);
  }

  /** Verifies publishers that receive one window of chunks, and more as they grant credit. */
  public static final class Rules extends FlowPublisherVerification<Bytes> {
    private static final int WINDOW = 4;

    /**
     * Leaves the poll interval equal to the timeout. TCK 1.0.4 stops waiting for an error after its
     * first poll, so a shorter interval would race the clock.
     */
    public Rules() {
      super(new TestEnvironment(5_000, 50));
    }

    @Override
    public Flow.Publisher<Bytes> createFlowPublisher(long elements) {
      RemoteSender sender = new RemoteSender(elements);
      executor.execute(sender::begin);
      return sender.publisher;
    }

    @Override
    public Flow.Publisher<Bytes> createFailedFlowPublisher() {
      RemoteSender sender = new RemoteSender(0);
      executor.execute(
          () ->
              sender.publisher.fail(
                  new SubstreamResetException(new End(End.By.PEER, ErrorCode.NO_ERROR, "reset"))));
      return sender.publisher;
    }

    private static final class RemoteSender implements InboundPublisher.Reader {
      final InboundPublisher publisher = new InboundPublisher(executor, this);
      private long left;

      RemoteSender(long elements) {
        this.left = elements;
      }

      void begin() {
        for (int i = 0; i < WINDOW; i++) {
          next();
        }
      }

      private void next() {
        if (left > 0) {
          left--;
          publisher.received(Bytes.wrap(new byte[8 * 1024]));
        } else if (left == 0) {
          left--;
          publisher.finish();
        }
      }

      @Override
      public void consumed(int bytes) {
        executor.later(this::next);
      }

      @Override
      public void subscriberThrew(Throwable thrown) {
        left = -1;
      }
    }
  }
}
