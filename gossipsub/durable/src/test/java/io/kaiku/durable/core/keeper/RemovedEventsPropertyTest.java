package io.kaiku.durable.core.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.BitSet;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RemovedEventsPropertyTest {
  private static final int END = 100_000;

  @Test
  void itBehavesLikeOneBitSetAcrossItsParts() {
    SeedRunner.each(20, RemovedEventsPropertyTest::compare);
  }

  private static void compare(long seed) {
    var random = new SplittableRandom(seed);
    var removed = new RemovedEvents();
    var model = new BitSet();
    int gone = 0;
    for (int step = 0; step < 40; step++) {
      int first = random.nextInt(gone + 1, gone + END);
      int last = first + random.nextInt(random.nextBoolean() ? 20 : 40_000);
      for (int number = first, stride = random.nextInt(1, 3); number <= last; number += stride) {
        removed.add(number);
        model.set(number);
      }
      if (random.nextInt(5) == 0) {
        int from = random.nextBoolean() ? 1 : random.nextInt(gone + 1, gone + END);
        gone += random.nextInt(1, END / 2);
        removed.onGone(from, from + gone);
        model.clear(from, from + gone + 1);
      }
      int probe = random.nextBoolean() ? first : random.nextInt(1, gone + END);
      assertThat(removed.count()).isEqualTo(model.cardinality());
      assertThat(removed.nextAbsent(probe)).isEqualTo(model.nextClearBit(probe));
      assertThat(removed.previousAbsent(probe)).isEqualTo(model.previousClearBit(probe));
      assertThat(removed.nextRemoved(probe))
          .isEqualTo(model.nextSetBit(probe) < 0 ? Long.MAX_VALUE : model.nextSetBit(probe));
      assertThat(removed.countUpTo(probe)).isEqualTo(model.get(0, probe + 1).cardinality());
      assertThat(removed.bitsOf(probe, probe + 4_095)).isEqualTo(model.get(probe, probe + 4_096));
    }
  }
}
