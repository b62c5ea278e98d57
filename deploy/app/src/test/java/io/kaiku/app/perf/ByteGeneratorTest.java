package io.kaiku.app.perf;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Flow;
import org.junit.jupiter.api.Test;

class ByteGeneratorTest {
  private static final long SIZE = (3L << 16) + 1_000;

  @Test
  void emitsTheRequestedNumberOfBytes() {
    var counter = new ByteCounter();
    ByteGenerator.start(counter, Bytes.EMPTY, SIZE);
    assertThat(counter.total()).isCompletedWithValue(SIZE);
  }

  @Test
  void completesImmediatelyWithoutBytes() {
    var counter = new ByteCounter();
    ByteGenerator.start(counter, Bytes.EMPTY, 0);
    assertThat(counter.total()).isCompletedWithValue(0L);
  }

  @Test
  void emitsTheHeaderFirstAndOnlyOnDemand() {
    var received = new ArrayList<Bytes>();
    var source = new Flow.Subscription[1];
    ByteGenerator.start(recorder(received, source), Bytes.utf8("head"), SIZE);
    assertThat(received).isEmpty();
    source[0].request(2);
    assertThat(received).hasSize(2);
    assertThat(received.getFirst().utf8()).isEqualTo("head");
  }

  private static Flow.Subscriber<Bytes> recorder(List<Bytes> received, Flow.Subscription[] source) {
    return new Flow.Subscriber<>() {
      @Override
      public void onSubscribe(Flow.Subscription subscription) {
        source[0] = subscription;
      }

      @Override
      public void onNext(Bytes chunk) {
        received.add(chunk);
      }

      @Override
      public void onError(Throwable cause) {
        throw new AssertionError(cause);
      }

      @Override
      public void onComplete() {}
    };
  }
}
