package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.simkit.SeedRunner;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class BucketOffsetsPropertyTest {
  private static BucketOffsets any(RandomGenerator random) {
    Map<Integer, BucketOffsets.Ahead> ahead = new HashMap<>();
    for (int bucket = random.nextInt(4); bucket < 4; bucket++) {
      Ranges finished =
          random
              .longs(5, 1, 40)
              .mapToObj(first -> Ranges.of(first, first + random.nextInt(4)))
              .reduce(Ranges.EMPTY, Ranges::union);
      ahead.put(bucket, new BucketOffsets.Ahead(finished, random.nextInt(50), random.nextInt(9)));
    }
    return BucketOffsets.of(bucket -> random.nextInt(20)).withAhead(ahead);
  }

  @Test
  void aMergeInAnyOrderFinishesExactlyWhatEitherHasFinished() {
    SeedRunner.each(
        100,
        seed -> {
          var random = new SplittableRandom(seed);
          BucketOffsets one = any(random);
          BucketOffsets other = any(random);
          BucketOffsets third = any(random);
          BucketOffsets both = one.max(other);

          assertThat(both).isEqualTo(other.max(one)).isEqualTo(both.max(one));
          assertThat(both.max(third)).isEqualTo(one.max(other.max(third)));
          IntStream.range(0, 4)
              .forEach(
                  bucket ->
                      assertThat(LongStream.range(1, 50))
                          .allMatch(
                              number ->
                                  both.isFinished(bucket, number)
                                      == (one.isFinished(bucket, number)
                                          || other.isFinished(bucket, number))));
        });
  }

  @Test
  void theBoundOmitsOnlyTheLatestIntervalsOfTheLargestBucket() {
    Ranges even = Ranges.ofBounds(LongStream.range(2, 100_000).map(i -> i / 2 * 2).toArray());

    BucketOffsets bounded =
        BucketOffsets.NONE
            .withAhead(
                Map.of(
                    0,
                    new BucketOffsets.Ahead(even, 0, 0),
                    1,
                    new BucketOffsets.Ahead(even.limit(9), 0, 0)))
            .bounded();

    assertThat(bounded.ahead(0).finished()).isEqualTo(even.limit(FailureState.MAX_INTERVALS / 2));
    assertThat(bounded.ahead(1).finished()).isEqualTo(even.limit(9));
  }
}
