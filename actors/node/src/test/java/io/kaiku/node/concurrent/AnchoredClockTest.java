package io.kaiku.node.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class AnchoredClockTest {
  private long nanos = 7;
  private final AnchoredClock clock = new AnchoredClock(1_000, () -> nanos);

  @Test
  void advancesFromItsStartTime() {
    nanos += 5_000_000;
    assertThat(clock.nowMs()).isEqualTo(1_005);
  }

  @Test
  void catchesUpAfterSleepAndNeverGoesBackwards() {
    clock.catchUp(61_000);
    assertThat(clock.nowMs()).isEqualTo(61_000);
    clock.catchUp(2_000);
    assertThat(clock.nowMs()).isEqualTo(61_000);
    nanos += 1_000_000;
    assertThat(clock.nowMs()).isEqualTo(61_001);
  }
}
