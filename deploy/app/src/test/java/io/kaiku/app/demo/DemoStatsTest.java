package io.kaiku.app.demo;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.overlay.core.Durations;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DemoStatsTest {
  private static final DemoStats COLD = stats(durations(30, 2_000), durations(0, 0));

  @Test
  void theWarmUpIsLeftOutAndNamed() {
    DemoStats all = COLD.plus(stats(durations(10, 2_000), durations(5, 1)));

    assertThat(all.latencyMillis(99)).isLessThan(2);
    assertThat(all.leftOut()).isEqualTo(40);
    assertThat(all.describeLatencies()).startsWith("the latencies leave out 40 deliveries");
  }

  @Test
  void aRunThatEndsInTheWarmUpReportsThoseLatencies() {
    assertThat(COLD.latencyMillis(50)).isGreaterThan(1_000);
    assertThat(COLD.leftOut()).isZero();
    assertThat(COLD.describeLatencies()).contains("starting JVMs");
  }

  private static DemoStats stats(Durations warmUp, Durations latencies) {
    return new DemoStats(0, 0, 0, 0, 0, 0, warmUp, latencies);
  }

  private static Durations durations(long count, long millis) {
    long[] counts = new long[Durations.BUCKETS];
    counts[Durations.bucketOf(TimeUnit.MILLISECONDS.toNanos(millis))] = count;
    return Durations.of(counts);
  }
}
