package io.kaiku.app.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Test;

class DemoLatencyHistogramTest {
  @Test
  void percentilesAreWithinTheBucketWidth() {
    var latencies = new DemoLatencyHistogram();
    for (int i = 1; i <= 100_000; i++) {
      latencies.add(i);
    }

    assertThat(latencies.percentileMillis(50)).isCloseTo(50, Percentage.withPercentage(7));
    assertThat(latencies.percentileMillis(99)).isCloseTo(99, Percentage.withPercentage(7));
    assertThat(latencies.percentileMillis(100)).isGreaterThanOrEqualTo(100);
  }

  @Test
  void anEmptyHistogramReportsZero() {
    assertThat(new DemoLatencyHistogram().percentileMillis(99)).isZero();
    assertThat(new DemoLatencyHistogram().counts()).isEmpty();
  }

  @Test
  void serialisedHistogramsCanBeMerged() {
    var random = new SplittableRandom(3);
    var all = new DemoLatencyHistogram();
    var sum = new DemoLatencyHistogram();
    for (int part = 0; part < 3; part++) {
      var one = new DemoLatencyHistogram();
      for (int i = 0; i < 1_000; i++) {
        long micros = random.nextLong(0, 5_000_000);
        one.add(micros);
        all.add(micros);
      }
      sum.addAll(DemoLatencyHistogram.of(one.counts()));
    }

    assertThat(sum.counts()).isEqualTo(all.counts());
  }

  @Test
  void extremesStayInTheFirstAndTheLastBucket() {
    var latencies = new DemoLatencyHistogram();
    latencies.add(-5);
    latencies.add(Long.MAX_VALUE);

    assertThat(latencies.counts()).hasSize(DemoLatencyHistogram.BUCKETS).startsWith(1).endsWith(1);
  }
}
