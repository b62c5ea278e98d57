package io.kaiku.kernel.limit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.math.BigInteger;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BackoffTest {
  @Test
  void doublesUpToTheLimit() {
    Backoff backoff = new Backoff(100, 500);

    assertThat(IntStream.of(0, 1, 2, 3, Integer.MAX_VALUE).mapToLong(backoff::delayMs))
        .containsExactly(100L, 200L, 400L, 500L, 500L);
  }

  @Test
  void agreesWithArithmeticThatCannotOverflow() {
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < 200; i++) {
      long first = random.nextLong() >>> random.nextInt(1, 64);
      long second = random.nextLong() >>> random.nextInt(1, 64);
      Backoff backoff = new Backoff(Math.min(first, second), Math.max(first, second));
      long previousMs = 0;
      for (int earlier = 0; earlier < 70; earlier++) {
        BigInteger exact = BigInteger.valueOf(backoff.minMs()).shiftLeft(earlier);
        previousMs = backoff.nextMs(previousMs);
        assertThat(backoff.delayMs(earlier))
            .as("%s after %d delays", backoff, earlier)
            .isEqualTo(exact.min(BigInteger.valueOf(backoff.maxMs())).longValueExact())
            .isEqualTo(previousMs);
      }
    }
  }

  @Test
  void rejectsNegativeAndReversedBounds() {
    assertThatIllegalArgumentException().isThrownBy(() -> new Backoff(-1, 1));
    assertThatIllegalArgumentException().isThrownBy(() -> new Backoff(2, 1));
  }
}
