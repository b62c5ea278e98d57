package io.kaiku.durable.core.publish;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Ranges;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class SendWindowTest {
  private static final int BATCH_BYTES = 64 << 10;

  private final SendWindow window = new SendWindow();
  private long nowMs;
  private long leastRoundTripMs;

  /** Sends batches of one event until the window is full, and returns their bytes. */
  private long fill() {
    long bytes = 0;
    for (; window.hasRoom(); bytes += BATCH_BYTES) {
      window.onSent(++window.sentUpTo, BATCH_BYTES, nowMs);
    }
    return bytes;
  }

  private long roundTrip(long durationMs) {
    long bytes = fill();
    nowMs += durationMs;
    window.onAcknowledged(Ranges.of(1, window.sentUpTo), leastRoundTripMs, nowMs);
    return bytes;
  }

  /** Returns the time until the batches in flight are sent again. */
  private long awaitRewind() {
    long startMs = nowMs;
    fill();
    while (window.sentUpTo > 0) {
      window.rewindIfOverdue(0, ++nowMs);
    }
    return nowMs - startMs - 1;
  }

  @Test
  void growsWithPromptAcknowledgementsAndShrinksWithLateOnes() {
    assertThat(LongStream.of(10, 10, 10, 10, 10, 600, 600, 600).map(ms -> roundTrip(ms) >> 10))
        .containsExactly(256L, 512L, 1_024L, 2_048L, 4_096L, 4_096L, 2_048L, 1_024L);
  }

  @Test
  void growsFurtherOnlyWhileTheDelayIsThatOfThePath() {
    leastRoundTripMs = 80;
    assertThat(
            LongStream.of(80, 80, 80, 80, 80, 80, 80, 400, 400, 80).map(ms -> roundTrip(ms) >> 20))
        .containsExactly(0L, 0L, 1L, 2L, 4L, 8L, 12L, 15L, 6L, 4L);

    window.rewindIfOverdue(80, nowMs + 1_000);
    assertThat(fill()).as("after a pause").isEqualTo(SendWindow.MAX_BYTES);
  }

  @Test
  void sendsNothingAgainWhileASlowLinkMakesProgress() {
    fill();
    for (long event = 1; event <= 4; event++) {
      nowMs += 1_900;
      window.rewindIfOverdue(0, nowMs);
      window.onAcknowledged(Ranges.of(event, event), leastRoundTripMs, nowMs);
    }

    assertThat(window.sentUpTo).isEqualTo(4);
  }

  @Test
  void backsOffUntilTheKeeperResponds() {
    assertThat(LongStream.range(0, 5).map(attempt -> awaitRewind()))
        .containsExactly(2_000L, 4_000L, 8_000L, 16_000L, 16_000L);
    window.onRefused();
    assertThat(awaitRewind()).isEqualTo(2_000);
  }
}
