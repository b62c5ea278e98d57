package io.kaiku.netty.substream;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.netty.testing.TckAdapter;
import java.util.concurrent.Flow;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.tck.TestEnvironment;
import org.reactivestreams.tck.flow.FlowSubscriberBlackboxVerification;

class OutboundSubscriberTckTest {
  @AutoClose private static TestSubstreamExecutor executor;

  @BeforeAll
  static void start() {
    executor = new TestSubstreamExecutor();
  }

  @TestFactory
  Stream<DynamicTest> rules() {
    return TckAdapter.rules(Rules::new);
  }

  /** Verifies subscribers on a substream that is always writable. */
  public static final class Rules extends FlowSubscriberBlackboxVerification<Bytes> {

    /**
     * Leaves the poll interval equal to the timeout. TCK 1.0.4 stops waiting for an error after its
     * first poll, so a shorter interval would race the clock.
     */
    public Rules() {
      super(new TestEnvironment(5_000, 50));
    }

    @Override
    public Flow.Subscriber<Bytes> createFlowSubscriber() {
      return new OutboundSubscriber(executor, new AlwaysWritable());
    }

    @Override
    public Bytes createElement(int element) {
      return Bytes.utf8("element " + element);
    }
  }

  private static final class AlwaysWritable implements OutboundSubscriber.Writer {
    @Override
    public boolean isWritable() {
      return true;
    }

    @Override
    public int queuedBytes() {
      return 0;
    }

    @Override
    public void write(Bytes data) {}

    @Override
    public void finish() {}

    @Override
    public void reset(ErrorCode code) {}
  }
}
