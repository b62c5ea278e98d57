package io.kaiku.durable.core.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.BitSet;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RangesPropertyTest {

  @Test
  void behavesLikeABitSet() {
    SeedRunner.each(
        200,
        seed -> {
          var random = new SplittableRandom(seed);
          Ranges ranges = Ranges.EMPTY;
          var model = new BitSet();
          for (int step = 0; step < 20; step++) {
            Ranges operand = Ranges.EMPTY;
            var bits = new BitSet();
            for (int i = random.nextInt(6); i > 0; i--) {
              int first = random.nextInt(1, 40);
              int last = first + random.nextInt(-1, 8);
              operand = operand.union(Ranges.of(first, last));
              bits.set(first, last + 1);
            }
            switch (random.nextInt(4)) {
              case 0 -> {
                ranges = ranges.intersect(operand);
                model.and(bits);
              }
              case 1 -> {
                ranges = ranges.minus(operand);
                model.andNot(bits);
              }
              default -> {
                ranges = ranges.union(operand);
                model.or(bits);
              }
            }
            assertSame(ranges, model);
          }
        });
  }

  private static void assertSame(Ranges ranges, BitSet model) {
    assertThat(ranges.count()).isEqualTo(model.cardinality());
    assertThat(ranges.highest()).isEqualTo(Math.max(0, model.length() - 1));
    assertThat(IntStream.range(1, 50).mapToLong(ranges::runEnd).toArray())
        .isEqualTo(
            IntStream.range(1, 50).mapToLong(from -> model.nextClearBit(from) - 1).toArray());
    assertThat(ranges.size())
        .isEqualTo(model.stream().filter(number -> !model.get(number - 1)).count());
  }
}
