package io.kaiku.streams.internal.observe;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OperationMeterTest {
  private final OperationMeter meter = new OperationMeter(nanos -> this.timed++, 0);
  private long nowNanos;
  private long timed;
  private long weights;

  @Test
  void onlyAHighRateIsSampledAndAllOperationsAreCounted() {
    runForASecond(9_000);
    assertThat(timed).isEqualTo(9_000);

    runForASecond(640_000);
    runForASecond(640_000);
    assertThat(timed).as("20,000, with a standard deviation of 140").isBetween(18_000L, 22_000L);
    assertThat(weights).isEqualTo(timed * OperationMeter.SAMPLE_WEIGHT);

    runForASecond(5_000);
    runForASecond(100);
    assertThat(timed).isEqualTo(100);
    assertThat(meter.count(nowNanos)).isEqualTo(9_000 + 2 * 640_000 + 5_000 + 100);
  }

  @Test
  void readingTheCountEndsTheSamplingAfterABurst() {
    runForASecond(50_000);

    assertThat(meter.count(nowNanos + 15_000_000_000L)).isEqualTo(50_000);

    assertThat(meter.start()).isOne();
  }

  private void runForASecond(int operations) {
    timed = 0;
    weights = 0;
    for (int i = 0; i < operations; i++) {
      nowNanos += 1_000_000_000 / operations;
      int weight = meter.start();
      if (weight > 0) {
        weights += weight;
        meter.record(1, nowNanos);
      }
    }
  }
}
