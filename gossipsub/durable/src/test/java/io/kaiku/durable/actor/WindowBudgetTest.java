package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.MemoryShare;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class WindowBudgetTest {
  @Test
  void aShareIsResizedExactlyIfAllSharesThenFit() {
    var budget = new WindowBudget(256 << 20);
    List<MemoryShare> shares = Stream.generate(budget::newShare).limit(5).toList();
    int[] held = new int[shares.size()];
    var random = new SplittableRandom(1);
    for (int step = 0; step < 1_000; step++) {
      int index = random.nextInt(held.length);
      int bytes = random.nextInt(9) << 20;
      boolean fits = Arrays.stream(held).sum() - held[index] + bytes <= 16 << 20;

      assertThat(shares.get(index).resize(bytes)).isEqualTo(fits);
      held[index] = fits ? bytes : held[index];
    }
  }

  @Test
  void aSmallHeapLendsNothing() {
    assertThat(new WindowBudget(48 << 20).reserve(1)).isFalse();
  }
}
