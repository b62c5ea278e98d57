package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class AckTrackerTest {
  private final AckTracker receipts = new AckTracker();

  @Test
  void asksWhenNothingMoreWaitsOrEnoughWasWritten() {
    assertThat(receipts.asks(true, 0)).isFalse();
    receipts.wrote("a");
    assertThat(receipts.asks(false, 0)).isFalse();
    assertThat(receipts.asks(true, 0)).isTrue();
    assertThat(receipts.asks(true, 0)).isFalse();
    for (int i = 0; i < 64; i++) {
      receipts.wrote(i);
    }
    assertThat(receipts.asks(false, 0)).isTrue();
  }

  @Test
  void anAnswerConfirmsWhatStoodBeforeItsQuestion() {
    write("a", 0);
    write("b", 0);
    receipts.wrote("c");
    assertThat(receipts.answered(1, 5)).containsExactly("a");
    assertThat(receipts.answered(7, 5)).as("more than was asked").containsExactly("b");
    assertThat(receipts.abandon()).containsExactly("c");
    assertThat(receipts.abandon()).isEmpty();
  }

  @Test
  void whatNobodyWaitsForIsAskedAboutOnceASecond() {
    receipts.wrote();
    assertThat(receipts.asks(true, 5_000)).isTrue();
    receipts.wrote();
    assertThat(receipts.asks(true, 5_999)).isFalse();
    assertThat(receipts.asks(true, 6_000)).isTrue();
    assertThat(receipts.asks(true, 9_000)).isFalse();
    assertThat(receipts.silentMs(9_000)).isEqualTo(4_000);
  }

  @Test
  void whatIsNeverAnsweredIsForgotten() {
    write("a", 0);
    write("b", 11_000);

    assertThat(receipts.answered(1, 11_001)).isEmpty();
    assertThat(receipts.answered(1, 11_002)).containsExactly("b");
  }

  @Test
  void isPatientUntilItKnowsThePeer() {
    assertThat(receipts.patienceMs(200)).isEqualTo(1_000);
    write("a", 0);
    receipts.answered(1, 30);
    assertThat(receipts.patienceMs(200)).isEqualTo(260);
    write("b", 100);
    receipts.answered(1, 5_100);
    assertThat(receipts.patienceMs(200)).as("a long answer teaches little").isEqualTo(880);
    write("c", 6_000);
    receipts.answered(1, 6_010);
    assertThat(receipts.patienceMs(200)).isEqualTo(220);
  }

  @Test
  void timeoutIsNeverBelowTheConfiguredMinimum() {
    assertThat(receipts.patienceMs(30_000)).isEqualTo(30_000);
    write("a", 0);
    receipts.answered(1, 30);
    assertThat(receipts.patienceMs(30_000)).isEqualTo(30_000);
    assertThat(receipts.patienceMs(500)).isEqualTo(560);
  }

  @Test
  void queuesTeachNoPatience() {
    write("a", 0);
    receipts.answered(1, 10);
    write("b", 100);
    write("c", 100);
    receipts.answered(1, 900);
    assertThat(receipts.patienceMs(200)).isEqualTo(220);
  }

  @Test
  void tellsForHowLongThePeerIsSilent() {
    write("a", 100);
    write("b", 200);
    assertThat(receipts.waitedMs(300)).isEqualTo(200);
    assertThat(receipts.silentMs(300)).isEqualTo(200);
    receipts.answered(1, 400);
    assertThat(receipts.waitedMs(500)).isEqualTo(300);
    assertThat(receipts.silentMs(500)).isEqualTo(100);
    receipts.answered(1, 600);
    assertThat(receipts.waitedMs(900)).isZero();
    assertThat(receipts.silentMs(900)).isZero();
  }

  private void write(String key, long nowMs) {
    receipts.wrote(key);
    assertThat(receipts.asks(true, nowMs)).isTrue();
  }
}
