package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.parameters;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TelemetryNoiseTest {
  @ParameterizedTest
  @ValueSource(ints = {300, 1_000, 3_700})
  void samplesFollowTheDistributionAndKeepTheStatedBound(int epsilonMillis) {
    DiscreteLaplace noise = parameters(2, 2, 2, epsilonMillis).noise();
    var random = new SplittableRandom(epsilonMillis);
    int pairs = 50_000;
    long bound = noise.boundOfTwo(0.99);
    int[] observed = new int[9];
    int withinBound = 0;
    int withinLess = 0;
    for (int i = 0; i < pairs; i++) {
      long first = noise.sample(random);
      long error = Math.abs(first + noise.sample(random));
      observed[Math.clamp(first, -4, 4) + 4]++;
      withinBound += error <= bound ? 1 : 0;
      withinLess += error < bound ? 1 : 0;
    }

    double q = Math.exp(-epsilonMillis / 2_000.0);
    double chiSquared = 0;
    for (int k = -4; k <= 4; k++) {
      double expected = pairs * Math.pow(q, Math.abs(k)) / (1 + q) * (Math.abs(k) == 4 ? 1 : 1 - q);
      chiSquared += Math.pow(observed[k + 4] - expected, 2) / expected;
    }
    assertThat(chiSquared).as("the 99.9th percentile for 8 degrees of freedom").isLessThan(26.1);
    assertThat((double) withinBound / pairs).isGreaterThan(0.989);
    assertThat((double) withinLess / pairs).isLessThan(0.991);
  }

  @Test
  void theBoundForTheDefaultEpsilonIsTwelve() {
    assertThat(parameters(2, 2, 2, 1_000).noise().boundOfTwo(0.99)).isEqualTo(12);
  }

  /** One aggregator's noise has a variance of 7.8. */
  @Test
  void aResultHasTheNoiseOfBothAggregators() throws Exception {
    double variance = errors(256, 2, 4).stream().mapToLong(e -> e * e).average().orElseThrow();

    assertThat(variance).isCloseTo(2 * 7.835, within(3.0));
  }

  @Test
  @Tag("long")
  void ninetyNinePercentOfTheCountsAreWithinThirteen() throws Exception {
    List<Long> large = errors(32, 10_000, 1);
    List<Long> many = errors(256, 2, 200);
    double share = (double) many.stream().filter(e -> Math.abs(e) <= 13).count() / many.size();
    System.out.printf(
        Locale.ROOT,
        "errors with 10,000 reports: %s%n%.2f %% of %d counts are within 13%n",
        large,
        100 * share,
        many.size());

    assertThat(large).hasSize(32).allMatch(error -> Math.abs(error) <= 30); // too few for a share
    assertThat(share).isGreaterThan(0.99);
  }

  /** Runs periods through both aggregators, and returns how far each count is from the truth. */
  private static List<Long> errors(int buckets, int reports, int periods) throws Exception {
    var fixture = new TaskFixture(1, parameters(buckets, 2, reports, 1_000));
    List<Long> errors = new ArrayList<>();
    for (int period = 0; period < periods; period++) {
      long[] truth = new long[buckets];
      for (int i = 0; i < reports; i++) {
        int bucket = fixture.random.nextInt(1 + fixture.random.nextInt(buckets));
        truth[bucket]++;
        fixture.toLeader(fixture.report(bucket));
      }
      BatchResult result = fixture.collect();
      assertThat(result.reports()).isEqualTo(reports);
      for (int bucket = 0; bucket < buckets; bucket++) {
        errors.add(result.counts().get(bucket) - truth[bucket]);
      }
    }
    return errors;
  }
}
