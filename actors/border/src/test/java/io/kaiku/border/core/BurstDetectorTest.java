package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BurstDetectorTest {
  private final BurstDetector detector = new BurstDetector(0, 0);
  private long totalBytes;
  private long nowMs;

  private boolean isAfterBurstWhenSent(long bytesPerSecond, int seconds) {
    for (int i = 0; i < seconds; i++) {
      totalBytes += bytesPerSecond;
      nowMs += 1_000;
      detector.sample(totalBytes, nowMs);
    }
    return detector.isAfterBurst();
  }

  @Test
  void aPathIsReplacedOnlyWhenItHasBeenQuietForAWhileAfterABurst() {
    assertThat(isAfterBurstWhenSent(10_000, 100)).isFalse();
    assertThat(isAfterBurstWhenSent(0, 100)).isFalse();
    assertThat(isAfterBurstWhenSent(10_000_000, 100)).isFalse();
    assertThat(isAfterBurstWhenSent(10_000, 20)).isFalse();
    assertThat(isAfterBurstWhenSent(10_000_000, 4)).isFalse();
    assertThat(isAfterBurstWhenSent(10_000, 20)).isFalse();
    assertThat(isAfterBurstWhenSent(10_000, 20)).isTrue();
  }
}
