package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LinkPatienceTest {
  private static final PeerId SLOW = SimPeer.numbered(1);
  private static final PeerId HEALTHY = SimPeer.numbered(2);

  private final LinkPatience patience = new LinkPatience();

  @Test
  void closingOneConnectionGivesMoreTimeOnlyToLaterOnes() {
    LinkPatience.Silence second = patience.begin(SLOW);
    patience.onSilence(SLOW, LinkPatience.CHECKS);
    LinkPatience.Silence later = patience.begin(SLOW);

    for (int check = 0; check < LinkPatience.CHECKS; check++) {
      assertThat(second.isDead()).isFalse();
      second = second.next();
      later = later.next();
    }

    assertThat(second.isDead()).isTrue();
    assertThat(later.isDead()).isFalse();
  }

  @Test
  void aLongSilenceExtendsOnlyItsOwnLinkAndIsForgotten() {
    patience.onSilence(SLOW, 4);
    patience.onSilence(SLOW, 3);

    for (int check = 0; check < LinkPatience.MEMORY_CHECKS; check++) {
      patience.advance();
      patience.onSilence(HEALTHY, 2);
      patience.onSilence(SLOW, 1);
      assertThat(patience.limitOf(SLOW)).isEqualTo(12);
      assertThat(patience.limitOf(HEALTHY)).isEqualTo(LinkPatience.CHECKS);
    }
    patience.advance();

    assertThat(patience.limitOf(SLOW)).isEqualTo(LinkPatience.CHECKS);
  }

  @Test
  void theLimitStaysBetweenOneAndThreeTimeouts() {
    var random = new Random(1);
    for (int check = 0; check < 10_000; check++) {
      patience.advance();
      if (random.nextInt(50) == 0) {
        patience.onSilence(SLOW, random.nextInt(100));
      }
      assertThat(patience.limitOf(SLOW)).isBetween(LinkPatience.CHECKS, 3 * LinkPatience.CHECKS);
    }
  }
}
