package io.kaiku.streams.internal.spi;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class InputBudgetTest {
  private final AtomicLong clock = new AtomicLong();
  private final InputBudget budget = new InputBudget(100, () -> clock.addAndGet(1_000));
  private final List<String> evicted = new ArrayList<>();

  private InputBudget.Share share(String name, long bytes) {
    InputBudget.Share share = budget.newShare(() -> evicted.add(name));
    share.set(bytes);
    return share;
  }

  @Test
  void aStalledClientMakesRoomForALargerOneThatProgresses() {
    share("tiny", 1);
    InputBudget.Share stalled = share("stalled", 40);
    InputBudget.Share busy = share("busy", 50);

    busy.set(70);
    stalled.set(90);

    assertThat(evicted).containsExactly("stalled");
  }

  @Test
  void finishedInputCountsNoLonger() {
    share("first", 100).set(0);
    share("second", 100);

    assertThat(evicted).isEmpty();
  }
}
