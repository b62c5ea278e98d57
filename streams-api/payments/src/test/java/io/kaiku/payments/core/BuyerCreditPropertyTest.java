package io.kaiku.payments.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class BuyerCreditPropertyTest {

  private static final long STEP = 1_000;

  @Test
  void noSequenceGetsMoreThanOneStepAMinuteWithoutReceipts() {
    for (int seed = 0; seed < 300; seed++) {
      var random = new Random(seed);
      var credit = new BuyerCredit(STEP);
      List<BuyerCredit.Use> uses = new ArrayList<>();
      List<long[]> deliveredAndPaid = new ArrayList<>();
      for (long nowMs = 0; nowMs < BuyerCredit.DEBT_MS; nowMs += random.nextInt(400)) {
        if (uses.isEmpty() || random.nextInt(10) == 0) {
          uses.add(credit.open());
          deliveredAndPaid.add(new long[2]);
        }
        int at = random.nextInt(uses.size());
        long[] model = deliveredAndPaid.get(at);
        switch (random.nextInt(8)) {
          case 0 -> uses.get(at).close(nowMs);
          case 1, 2, 3 -> {
            uses.get(at).pay(random.nextLong(model[0] + 20));
            assertThat(uses.get(at).paid()).isGreaterThanOrEqualTo(model[1]);
            model[1] = uses.get(at).paid();
          }
          default -> model[0] += Math.max(0, uses.get(at).take(1 + random.nextInt(400), 0, nowMs));
        }
        assertThat(deliveredAndPaid.stream().mapToLong(one -> Math.max(0, one[0] - one[1])).sum())
            .as("seed %d", seed)
            .isLessThanOrEqualTo(STEP);
      }
    }
  }

  @Test
  void aBuyerThatNeverPaysGetsElevenStepsInADay() {
    var credit = new BuyerCredit(STEP);
    long taken = 0;
    for (long nowMs = 0; nowMs < 86_400_000; nowMs += 5_000) {
      BuyerCredit.Use use = credit.open();
      taken += use.take(STEP, 0, nowMs);
      use.close(nowMs);
    }
    assertThat(taken).isEqualTo(11 * STEP);
  }

  @Test
  void aBuyerThatCancelsOftenButPaysIsAlwaysServed() {
    var credit = new BuyerCredit(STEP);
    for (long nowMs = 0; nowMs < 86_400_000; nowMs += 5_000) {
      BuyerCredit.Use use = credit.open();
      assertThat(use.take(550, 0, nowMs)).isEqualTo(550);
      use.pay(520);
      use.close(nowMs);
    }
  }

  @Test
  void aReceiptRenewsTheCreditAndADebtLapses() {
    var credit = new BuyerCredit(STEP);
    BuyerCredit.Use first = credit.open();
    assertThat(first.take(5_000, 0, 0)).isEqualTo(STEP);
    first.pay(300);
    assertThat(first.take(5_000, 0, 0)).isEqualTo(300);
    first.close(0);
    assertThat(credit.isIdle(1)).isFalse();
    BuyerCredit.Use second = credit.open();
    assertThat(second.take(1, 0, BuyerCredit.DEBT_MS - 1)).isZero();
    assertThat(second.take(5_000, 0, BuyerCredit.DEBT_MS)).isEqualTo(STEP);
  }
}
