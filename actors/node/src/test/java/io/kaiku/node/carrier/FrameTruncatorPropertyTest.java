package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Flow;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FrameTruncatorPropertyTest {
  private static final int MAX_BYTES = 200;

  @Test
  void yieldsTheBeginningOfTheFirstFrameHoweverTheStreamIsChunked() {
    for (int seed = 0; seed < 500; seed++) {
      var random = new SplittableRandom(seed);
      byte[] frame = new byte[random.nextInt(random.nextBoolean() ? 300 : 20_000)];
      random.nextBytes(frame);
      Bytes stream = Varint.delimited(Bytes.wrap(frame)).concat(Bytes.utf8("trailing bytes"));

      assertThat(read(stream, random))
          .as("seed %d", seed)
          .containsExactly(Bytes.wrap(frame, 0, Math.min(frame.length, MAX_BYTES)), "ended");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"80", "8000", "ffffffffffffffffffffff01", "05abcd"})
  void aBrokenFrameIsMalformed(String hex) {
    for (int seed = 0; seed < 20; seed++) {
      assertThat(read(Bytes.fromHex(hex), new SplittableRandom(seed)))
          .as("seed %d", seed)
          .singleElement()
          .isInstanceOf(MalformedException.class);
    }
  }

  /** Returns what a frame reader behind the truncator reports: frames, then its end or failure. */
  private static List<Object> read(Bytes stream, SplittableRandom random) {
    Deque<Bytes> chunks = new ArrayDeque<>();
    for (int at = 0; at < stream.size(); at += chunks.getLast().size()) {
      int size = 1 + random.nextInt(random.nextBoolean() ? 2 : 5_000);
      chunks.add(stream.slice(at, Math.min(stream.size(), at + size)));
    }
    List<Object> reported = new ArrayList<>();
    var sink =
        new FrameReader.Sink() {
          @Override
          public void onFrame(Bytes message) {
            reported.add(message);
          }

          @Override
          public void onComplete() {
            reported.add("ended");
          }

          @Override
          public void onError(Throwable cause) {
            reported.add(cause);
          }
        };
    var credit = new FrameReader.Credit(MAX_BYTES, 2, 2 * MAX_BYTES);
    var truncator =
        new FrameTruncator(MAX_BYTES, new FrameReader(credit, new ByteBudget(1_000), sink));
    truncator.onSubscribe(
        new Flow.Subscription() {
          @Override
          public void request(long n) {
            if (chunks.isEmpty()) {
              truncator.onComplete();
            } else {
              truncator.onNext(chunks.remove());
            }
          }

          @Override
          public void cancel() {
            chunks.clear();
          }
        });
    return reported;
  }
}
