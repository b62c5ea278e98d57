package io.kaiku.netty.connection;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class FairMemoryBudgetTest {
  private final FairMemoryBudget budget = new FairMemoryBudget(1_000);

  @Test
  void singleConnectionGetsHalf() {
    assertThat(reserveGreedily()).isEqualTo(500);
  }

  @Test
  void memoryAlwaysRemainsForAnotherConnection() {
    long first = reserveGreedily();
    long second = reserveGreedily();
    long third = reserveGreedily();

    assertThat(first).isGreaterThan(second);
    assertThat(second).isGreaterThan(third);
    assertThat(third).isPositive();
    assertThat(budget.used()).isLessThan(1_000);
  }

  @Test
  void releasedMemoryCanBeReservedAgain() {
    long first = reserveGreedily();
    budget.release(first);
    budget.release(0);

    assertThat(budget.used()).isZero();
    assertThat(reserveGreedily()).isEqualTo(first);
  }

  @Test
  void windowGrowthUsesAtMostHalf() {
    for (int i = 0; i < 50; i++) {
      long held = 0;
      while (budget.reserveGrowth(10, held)) {
        held += 10;
      }
    }
    assertThat(budget.used()).isBetween(400L, 500L);
    assertThat(reserveGreedily()).isGreaterThanOrEqualTo(250);
  }

  /** Returns what a new connection gets if it reserves small amounts until it is refused. */
  private long reserveGreedily() {
    long held = 0;
    while (budget.reserve(10, held)) {
      held += 10;
    }
    return held;
  }
}
