package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class BackoffTableTest {
  private static final PeerId PEER = SimPeer.numbered(1);

  @ParameterizedTest
  @CsvSource({
    "0, 0",
    "1, 1000",
    "60, 60000",
    "3600, 3600000",
    "3601, 3600000",
    "2147483648, 3600000",
    "9223372036854775807, 3600000",
    "18446744073709551615, 3600000"
  })
  void secondsFromTheWireNeverOverflow(String unsignedSeconds, long expectedMs) {
    assertThat(BackoffTable.toMillis(Long.parseUnsignedLong(unsignedSeconds)))
        .isEqualTo(expectedMs);
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 1_700_000_000_000L, Long.MAX_VALUE - 1_000, -5})
  void expiresOnTimeForAnyClockOrigin(long nowMs) {
    var backoffs = new BackoffTable(1_000);
    backoffs.add("t", PEER, 60_000, nowMs);
    assertThat(backoffs.active("t", PEER, nowMs + 59_999)).isNotNull();
    assertThat(backoffs.active("t", PEER, nowMs + 60_000)).isNull();
    assertThat(backoffs.blocksGraft("t", PEER, nowMs + 60_999)).isTrue();
    assertThat(backoffs.blocksGraft("t", PEER, nowMs + 61_000)).isFalse();
    assertThat(backoffs.active("u", PEER, nowMs)).isNull();
    assertThat(backoffs.active("t", SimPeer.numbered(2), nowMs)).isNull();
  }

  @Test
  void isExtendedNeverShortened() {
    var backoffs = new BackoffTable(0);
    backoffs.add("t", PEER, 60_000, 0);
    backoffs.add("t", PEER, 10_000, 1_000);
    assertThat(backoffs.active("t", PEER, 59_000)).isNotNull();
    backoffs.add("t", PEER, 60_000, 30_000);
    assertThat(backoffs.active("t", PEER, 89_999)).isNotNull();
    assertThat(backoffs.size()).isEqualTo(1);
  }

  @Test
  void lastsAtMostAnHourAndIsThenRemoved() {
    var backoffs = new BackoffTable(1_000);
    for (int i = 0; i < 500; i++) {
      backoffs.add("t", SimPeer.numbered(i), Long.MAX_VALUE, 0);
    }
    for (long nowMs = 0; nowMs < 7_200_000; nowMs += 1_000) {
      backoffs.expire(nowMs);
      assertThat(backoffs.size()).isEqualTo(nowMs < 3_601_000 ? 500 : 0);
    }
  }

  @Test
  void aFloodOfPeersEvictsTheOldest() {
    var backoffs = new BackoffTable(0);
    for (int i = 0; i < 2 * BackoffTable.MAX_ENTRIES; i++) {
      backoffs.add("t", SimPeer.numbered(i), 60_000, i);
      assertThat(backoffs.size()).isLessThanOrEqualTo(BackoffTable.MAX_ENTRIES);
      assertThat(backoffs.active("t", SimPeer.numbered(i), i)).isNotNull();
    }
    assertThat(backoffs.active("t", SimPeer.numbered(0), 2 * BackoffTable.MAX_ENTRIES)).isNull();
  }
}
