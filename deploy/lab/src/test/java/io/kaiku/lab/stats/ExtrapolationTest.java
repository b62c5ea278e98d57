package io.kaiku.lab.stats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.Optional;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ExtrapolationTest {
  /** Extrapolates from networks of 1,000, 2,000, 4,000 and so on peers. */
  private static Optional<Extrapolation> from(int sizes, DoubleUnaryOperator msByPeers) {
    SortedMap<Integer, Double> measured = new TreeMap<>();
    IntStream.range(0, sizes)
        .forEach(i -> measured.put(1_000 << i, msByPeers.applyAsDouble(1_000 << i)));
    return Extrapolation.of(measured);
  }

  @ParameterizedTest
  @ValueSource(ints = {4, 5, 8, 11})
  void bothIntervalsCoverNineteenInTwentyObservations(int sizes) {
    var random = new SplittableRandom(sizes);
    DoubleUnaryOperator noisy = peers -> 100 + 50 * Math.log10(peers) + random.nextGaussian(0, 10);
    int runs = 3_000;
    double predicted = 0;
    double validated = 0;
    for (int run = 0; run < runs; run++) {
      Extrapolation result = from(sizes, noisy).orElseThrow();
      predicted += result.atBillion().contains(noisy.applyAsDouble(1e9)) ? 1 : 0;
      validated += result.heldOut().contains(result.measuredMs()) ? 1 : 0;
    }

    assertThat(predicted / runs).isCloseTo(0.95, within(0.012));
    assertThat(validated / runs).isCloseTo(0.95, within(0.012));
  }

  @Test
  void aPowerLawFailsTheValidationAndIsPredictedByTheAlternative() {
    Extrapolation result = from(10, peers -> 10 * Math.sqrt(peers)).orElseThrow();

    assertThat(result.text("time")).contains("512,000 peers", "measured 7,155 ms, OUTSIDE");
    assertThat(result.document().json()).contains("\"withinInterval\":false");
    assertThat(result.powerLawMs()).isCloseTo(10 * Math.sqrt(1e9), within(0.01));
  }

  @Test
  void needsFourSizesWithPositiveTimes() {
    assertThat(from(3, Math::log10)).isEmpty();
    assertThat(from(4, peers -> peers - 1_000)).isEmpty();
    assertThat(from(4, Math::log10).orElseThrow().atBillion().value()).isCloseTo(9, within(1e-9));
  }
}
