package io.kaiku.gossipsub.core.ordering;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.bytes.Bytes;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class StreamWriterTest {
  private final StreamWriter writer =
      new StreamWriter(
          "t",
          new MessageAuthor(Bytes.utf8("a"), Bytes.EMPTY, signed -> signed, 1),
          new SplittableRandom(1));

  @Test
  void aBatchWaitsForEarlierResultsButAtMostAMillisecond() {
    assertThat(writer.lingerNanos(0)).isZero();

    writer.onSent(0);
    assertThat(writer.lingerNanos(300_000)).isEqualTo(700_000);
    assertThat(writer.lingerNanos(1_000_001)).isZero();

    writer.onSent(1_000_001);
    writer.onFinished();
    assertThat(writer.lingerNanos(1_100_000)).isPositive();

    writer.onFinished();
    assertThat(writer.lingerNanos(1_100_000)).isZero();
  }
}
