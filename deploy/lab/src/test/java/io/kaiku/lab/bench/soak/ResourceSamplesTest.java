package io.kaiku.lab.bench.soak;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ResourceSamplesTest {
  /** The samples of an hour with rounds of 30 s. */
  private static final int ROUNDS = 90;

  private static final long MIB = 1 << 20;

  private int visitors;

  @ParameterizedTest
  @CsvSource({
    // The last two are one thread or descriptor for each kill of a keeper.
    "HEAP,        30000000, 12288",
    "DIRECT,       4000000, 24576",
    "THREADS,           30, 0.125",
    "DESCRIPTORS,      200, 0.125"
  })
  void aSmallLeakOfEachKindIsFound(Resource resource, long level, double perRound) {
    ResourceSamples samples = samples(resource, ROUNDS, round -> (long) (level + perRound * round));

    assertThat(samples.leaks()).containsExactly(resource.label() + " of keeper");
    assertThat(samples(resource, ROUNDS, round -> level).leaks()).isEmpty();
  }

  @Test
  void aLeakThatStartsLateIsFound() {
    assertThat(heap(round -> 30 * MIB + Math.max(0, round - 60) * MIB / 4).leaks()).hasSize(1);
  }

  @Test
  void aCacheThatIsFullByTheMiddleIsFlat() {
    assertThat(heap(round -> 30 * MIB + Math.min(round, 40) * MIB / 2).leaks()).isEmpty();
  }

  @Test
  void oneStepOfAPoolIsFlatWheneverItHappens() {
    for (int step = 0; step < ROUNDS; step++) {
      int at = step;
      assertThat(samples(Resource.DIRECT, ROUNDS, round -> round < at ? MIB : 3 * MIB).leaks())
          .isEmpty();
    }
  }

  @Test
  void noiseAndPeaksAreFlatButHideNoLeak() {
    var random = new SplittableRandom(1);
    IntToLongFunction noise =
        round -> 30 * MIB + random.nextLong(MIB / 2) + (random.nextInt(8) == 0 ? 50 * MIB : 0);
    for (int run = 0; run < 100; run++) {
      assertThat(heap(noise).leaks()).isEmpty();
      assertThat(heap(round -> noise.applyAsLong(round) + round * MIB / 32).leaks()).hasSize(1);
    }
  }

  @Test
  void aHeapThatFollowsTheLoadIsFlat() {
    IntToLongFunction level = round -> 30 * MIB + round * MIB / 10;

    assertThat(samples(Resource.HEAP, ROUNDS, level, round -> 10 + round).leaks()).isEmpty();
    assertThat(samples(Resource.HEAP, ROUNDS, level, round -> 100 - round).leaks()).hasSize(1);
  }

  @Test
  void aSlightlyHigherLoadDoesNotExcuseALeak() {
    ResourceSamples samples =
        samples(
            Resource.HEAP,
            ROUNDS,
            round -> 30 * MIB + round * MIB / 64,
            round -> 100 + round / 10.0);
    samples.setIdleHeap("keeper", 28 * MIB);

    assertThat(samples.leaks()).hasSize(1);
  }

  @Test
  void aDepartedPeerMayLeaveAKibibyteAndNoMore() {
    visitors = 100;

    assertThat(heap(round -> 30 * MIB + round * 100L * 1_024).leaks()).isEmpty();
    assertThat(heap(round -> 30 * MIB + round * 100L * 1_250).leaks()).hasSize(1);
  }

  @Test
  void aShortRunHasNoVerdictAndSaysSo() {
    ResourceSamples samples = samples(Resource.HEAP, Trend.MIN_SAMPLES - 1, round -> round * MIB);

    assertThat(samples.leaks()).isEmpty();
    assertThat(samples.lines().getLast()).startsWith("resources are not judged");
  }

  private ResourceSamples heap(IntToLongFunction level) {
    return samples(Resource.HEAP, ROUNDS, level);
  }

  private ResourceSamples samples(Resource resource, int rounds, IntToLongFunction level) {
    return samples(resource, rounds, level, round -> 100);
  }

  private ResourceSamples samples(
      Resource resource, int rounds, IntToLongFunction level, IntToDoubleFunction load) {
    var samples = new ResourceSamples();
    for (int round = 0; round < rounds; round++) {
      samples.add(
          load.applyAsDouble(round),
          visitors,
          Map.of("keeper", Map.of(resource, level.applyAsLong(round))));
    }
    return samples;
  }
}
