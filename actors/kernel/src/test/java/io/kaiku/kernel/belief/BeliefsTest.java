package io.kaiku.kernel.belief;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.kaiku.kernel.belief.Beliefs.Question;
import io.kaiku.kernel.belief.Beliefs.Subject;
import io.kaiku.kernel.bytes.Bytes;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BeliefsTest {
  private static final Duration HOUR = Duration.ofHours(1);

  private final Beliefs beliefs = new Beliefs();

  /**
   * Beta(a, 1) has the distribution function x^a, and Beta(1/2, 1/2) is the arcsine distribution.
   */
  @ParameterizedTest
  @CsvSource({
    "1, 1, 0.05, 0.95",
    "9, 1, 0.71687, 0.99432",
    "1, 19, 0.00270, 0.14587",
    "0.5, 0.5, 0.00616, 0.99384"
  })
  void intervalsMatchTheBetaDistribution(double alpha, double beta, double low, double high) {
    Odds odds = new Odds(alpha, beta, 0, 0, 0);
    assertThat(odds.low()).isCloseTo(low, within(1e-4));
    assertThat(odds.high()).isCloseTo(high, within(1e-4));
  }

  @Test
  void estimateDecaysToThePrior() {
    beliefs.failed(dialTo("a"), 1, 0);
    assertThat(beliefs.odds(dialTo("a"), HOUR.toMillis()).failures()).isEqualTo(0.5);
    assertThat(beliefs.odds(dialTo("a"), 20 * HOUR.toMillis()).mean()).isCloseTo(0.8, within(1e-3));
  }

  @Test
  void manyFailingAddressesLowerTheGeneralEstimateButOneDoesNot() {
    IntStream.range(0, 30).forEach(i -> beliefs.failed(dialTo("a"), 1, 0));
    assertThat(beliefs.odds(dialTo("new"), 0).mean()).isGreaterThan(0.5);
    IntStream.range(0, 30).forEach(i -> beliefs.failed(dialTo("b" + i), 1, 0));
    assertThat(beliefs.odds(dialTo("new"), 0).mean()).isLessThan(0.25);
  }

  @Test
  void countsAreBoundedAndCanBeRestored() {
    IntStream.range(0, 50_000).forEach(i -> beliefs.succeeded(dialTo("a" + i), 10, 0));
    assertThat(beliefs.notes()).hasSize(32_768);

    Beliefs restored = new Beliefs();
    beliefs.notes().forEach(restored::recall);
    restored.recall(Bytes.utf8("kind"), Bytes.fromHex("ff".repeat(32)));
    assertThat(restored.odds(dialTo("a49999"), 5)).isEqualTo(beliefs.odds(dialTo("a49999"), 5));
  }

  private static Question dialTo(String address) {
    return new Question(0.8, List.of(new Subject("kind", 8, HOUR), new Subject(address, 2, HOUR)));
  }
}
