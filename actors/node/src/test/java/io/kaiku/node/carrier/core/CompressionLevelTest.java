package io.kaiku.node.carrier.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CompressionLevelTest {
  private static final int FRAME_BYTES = 100_000;

  private final CompressionLevel level = new CompressionLevel(0);
  private long nowNanos;

  @Test
  void aFastLinkGetsTheFastLevel() {
    assertThat(fastShare(10_000, 0)).isGreaterThan(0.85);
  }

  @Test
  void aSlowLinkKeepsTheStrongLevel() {
    assertThat(fastShare(200, 0)).isLessThan(0.1);
  }

  @Test
  void aRateThatBothLevelsCarryKeepsTheStrongOne() {
    assertThat(fastShare(10_000, 1_000_000)).isLessThan(0.1);
  }

  @Test
  void aModestRateNeverTriesTheFastLevel() {
    assertThat(fastShare(10_000, 10_000_000)).isZero();
  }

  @Test
  void theChoiceFollowsALinkThatChanges() {
    assertThat(fastShare(10_000, 0)).isGreaterThan(0.85);
    assertThat(fastShare(200, 0)).isLessThan(0.2);
    assertThat(fastShare(10_000, 0)).isGreaterThan(0.7);
  }

  /** Sends frames for 100 rounds, and returns the share of the time that had the fast level. */
  private double fastShare(int megabits, long minIntervalNanos) {
    long totalNanos = 100 * CompressionLevel.ROUND_NANOS;
    long fastNanos = 0;
    for (long end = nowNanos + totalNanos; nowNanos < end; ) {
      boolean isFast = level.current() == CompressionLevel.FAST;
      long cpuNanos = isFast ? 160_000 : 300_000;
      long linkNanos = (isFast ? 36_000 : 21_000) * 8_000L / megabits;
      long stepNanos = Math.max(minIntervalNanos, Math.max(cpuNanos, linkNanos));
      nowNanos += stepNanos;
      fastNanos += isFast ? stepNanos : 0;
      level.onCompressed(FRAME_BYTES, cpuNanos, nowNanos);
    }
    return (double) fastNanos / totalNanos;
  }
}
