package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AppendStaggerTest {
  private static final RaftPeerId FIRST = RaftPeerId.valueOf("first");
  private static final RaftPeerId SECOND = RaftPeerId.valueOf("second");

  private final AppendStagger stagger = new AppendStagger();

  @Test
  void oneDelayMakesTwoFollowersAlternate() {
    assertThat(stagger.delayMs(FIRST, 80, 1_000)).isZero();
    assertThat(stagger.delayMs(SECOND, 80, 1_002)).isEqualTo(38);

    for (long nowMs = 1_080; nowMs < 2_000; nowMs += 80) {
      assertThat(stagger.delayMs(FIRST, 80, nowMs)).isZero();
      assertThat(stagger.delayMs(SECOND, 80, nowMs + 40)).isZero();
    }
  }

  @Test
  void aFollowerDoesNotWaitForItself() {
    assertThat(stagger.delayMs(FIRST, 80, 1_000)).isZero();
    assertThat(stagger.delayMs(FIRST, 80, 1_001)).isZero();
  }

  @ParameterizedTest
  @CsvSource({"2, 2", "150, 60", "60, 150", "900, 900"})
  void nearUnequalOrStalledFollowersAreNotDelayed(long firstMs, long secondMs) {
    assertThat(stagger.delayMs(FIRST, firstMs, 1_000)).isZero();
    assertThat(stagger.delayMs(SECOND, secondMs, 1_000)).isZero();
  }
}
