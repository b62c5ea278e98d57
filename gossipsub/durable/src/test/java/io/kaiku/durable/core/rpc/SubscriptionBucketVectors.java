package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The buckets of release 1.0.0. With any others, its stored positions would skip events. */
class SubscriptionBucketVectors {
  @ParameterizedTest
  @CsvSource({
    "a, 1, 60",
    "a, 2, 60",
    "order-42, 1, 34",
    "order-43, 1, 9",
    "käufer-1, 1, 58",
    "注文, 1, 47",
    "📦, 1, 35",
    "polygenelubricants, 1, 16",
    "123e4567-e89b-12d3-a456-426614174000, 1, 49",
    "'', 1, 1",
    "'', 63, 63",
    "'', 64, 0",
    "'', 4294967301, 5",
  })
  void anEventKeepsItsBucket(String key, long number, int bucket) {
    assertThat(BucketOffsets.bucketOf(key, number)).isEqualTo(bucket);
  }
}
