package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SwarmConfigTest {
  @Test
  void anOrdinaryProcessScalesToItsWholeLimitOfFiles() {
    assertThat(SwarmConfig.usableFiles(1_024, 150)).isEqualTo(1_024);
    assertThat(SwarmConfig.usableFiles(1 << 20, 5_000)).isEqualTo(1 << 20);
    assertThat(SwarmConfig.usableFiles(Long.MAX_VALUE, 150)).isGreaterThan(1 << 30);
  }

  @Test
  void connectionsLeaveRoomBesideTheFilesThatAreOpen() {
    long sockets = SwarmConfig.usableFiles(1_024, 700) * 3 / 4;

    assertThat(700 + sockets).isBetween(900L, 1_024L - 96);
  }
}
