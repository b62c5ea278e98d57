package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The buckets and owners of release 1.0.0, on which all members of a group must agree. */
class QueueGroupBucketVectors {
  @ParameterizedTest
  @CsvSource({
    "a, 1, 43",
    "a, 2, 43",
    "order-42, 1, 42",
    "order-43, 1, 38",
    "käufer-1, 1, 15",
    "注文, 1, 13",
    "📦, 1, 2",
    "polygenelubricants, 1, 41",
    "123e4567-e89b-12d3-a456-426614174000, 1, 40",
    "'', 1, 1",
    "'', 63, 63",
    "'', 64, 0",
    "'', 4294967301, 5",
  })
  void anEventKeepsItsBucket(String key, long number, int bucket) {
    assertThat(Buckets.of(key, number)).isEqualTo(bucket);
  }

  @ParameterizedTest
  @CsvSource({
    "2, 2122211222212122111112212112112222212222121112112111211121222111",
    "3, 2132311222313122111113233113112232212232121312112113233223333333",
    "7, 6134671472413122141713546613612734647742125345676737553653555222"
  })
  void aBucketKeepsItsOwner(int members, String ownerOfEachBucket) {
    assertThat(Buckets.assign(LongStream.rangeClosed(1, members).boxed().toList()))
        .containsExactly(ownerOfEachBucket.chars().mapToLong(digit -> digit - '0').toArray());
  }
}
