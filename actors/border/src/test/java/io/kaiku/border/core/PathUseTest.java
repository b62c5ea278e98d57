package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.PathUse.Wish;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests when a circuit moves to a dedicated path and back. */
class PathUseTest {
  private static final long SILENCE_MS = 3_000;

  private PathUse use = new PathUse(false, SILENCE_MS, 0, 0);
  private long bytes;
  private long frames;
  private boolean isSilent;
  private long acks;
  private long nowMs;

  @Test
  void onlyALastingRateAsksForADedicatedPath() {
    bytes += 50 << 20;
    assertThat(run(10_000, 100_000, true)).as("after one large message").isEqualTo(Wish.KEEP);
    assertThat(run(2_000, 200_000, true)).isEqualTo(Wish.DEDICATE);
    assertThat(run(1_000, 0, true)).isEqualTo(Wish.KEEP);
  }

  @Test
  void aDedicatedPathIsLeftAfterAQuietMinute() {
    use = new PathUse(true, SILENCE_MS, 0, 0);

    assertThat(run(600_000, 20_000, true)).isEqualTo(Wish.KEEP);
    assertThat(run(59_000, 1_000, true)).isEqualTo(Wish.KEEP);
    assertThat(run(2_000, 1_000, true)).isEqualTo(Wish.SHARE);
  }

  @Test
  void aPathThatBringsDataButNoAcknowledgementIsProbedAndThenLeft() {
    use = new PathUse(true, SILENCE_MS, 0, 0);
    assertThat(run(1_000, 200_000, true)).isEqualTo(Wish.KEEP);
    assertThat(use.needsProbe()).isFalse();

    assertThat(run(3 * SILENCE_MS - PathUse.TICK_MS, 200_000, false)).isEqualTo(Wish.KEEP);
    assertThat(use.needsProbe()).isTrue();
    assertThat(run(PathUse.TICK_MS, 200_000, false)).isEqualTo(Wish.SHARE);
  }

  @Test
  void aPathThatBringsNothingIsLeftSooner() {
    use = new PathUse(true, SILENCE_MS, 0, 0);
    assertThat(run(1_000, 200_000, true)).isEqualTo(Wish.KEEP);
    isSilent = true;

    assertThat(run(SILENCE_MS - PathUse.TICK_MS, 200_000, false)).isEqualTo(Wish.KEEP);
    assertThat(run(PathUse.TICK_MS, 200_000, false)).isEqualTo(Wish.SHARE);
  }

  @Test
  void aBusyPathThatRespondsIsKeptWhateverThePausesOfThisProcess() {
    var random = new SplittableRandom(1);
    use = new PathUse(true, SILENCE_MS, 0, 0);
    for (int round = 0; round < 1_000; round++) {
      nowMs += random.nextInt(20_000);
      long silentMs = PathUse.TICK_MS * random.nextLong(SILENCE_MS / PathUse.TICK_MS);
      assertThat(run(silentMs, 1 << 20, false)).isEqualTo(Wish.KEEP);
      assertThat(run(1_000, 1 << 20, true)).isEqualTo(Wish.KEEP);
    }
  }

  @Test
  void attemptsAreSpacedUntilAPathHasProvenItself() {
    var backoff = new DedicationBackoff();
    PeerId peer = Identity.ed25519(Bytes.utf8("p".repeat(32))).peerId();

    assertThat(LongStream.range(0, 80).filter(second -> backoff.tryStart(peer, second * 1_000)))
        .containsExactly(0L, 5L, 15L, 35L, 75L);
    backoff.onProven(peer);
    assertThat(backoff.tryStart(peer, 80_000)).isTrue();
  }

  private Wish run(long ms, long bytesPerSecond, boolean isAcknowledged) {
    for (long endMs = nowMs + ms; nowMs < endMs; ) {
      nowMs += PathUse.TICK_MS;
      bytes += bytesPerSecond * PathUse.TICK_MS / 1_000;
      acks += isAcknowledged ? 1 : 0;
      frames += isSilent ? 0 : 1;
      use.tick(bytes, frames, acks, nowMs);
    }
    return use.wish();
  }
}
