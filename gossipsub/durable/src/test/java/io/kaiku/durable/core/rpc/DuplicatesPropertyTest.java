package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.kaiku.simkit.SeedRunner;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Compares the runs of duplicates with a bit for each number. */
class DuplicatesPropertyTest {
  private static BitSet modelOf(int size, RandomGenerator random) {
    var model = new BitSet();
    random.ints(size / random.nextInt(2, 6), 1, size + 1).forEach(model::set);
    return model;
  }

  private static Duplicates add(List<Integer> numbers) {
    Duplicates sum = Duplicates.NONE;
    for (int number : numbers) {
      sum = sum.plus(new Duplicates(List.of(new Duplicates.Run(number, number, 1))));
    }
    List<Long> wire = sum.toWire();
    return assertDoesNotThrow(() -> Duplicates.fromWire(wire));
  }

  private static long eventsIn(BitSet model, int first, int last) {
    return (long) last - first + 1 - model.get(first, last + 1).cardinality();
  }

  @Test
  void fewRunsAreExactInWhateverOrderTheyAreAdded() {
    SeedRunner.each(
        20,
        seed -> {
          var random = new SplittableRandom(seed);
          BitSet model = modelOf(300, random);
          List<Integer> numbers = model.stream().boxed().collect(Collectors.toList());
          Collections.shuffle(numbers, random);
          Duplicates duplicates = add(numbers);

          for (int first = 1; first <= 300; first++) {
            int last = random.nextInt(first, 301);
            assertThat(duplicates.eventsIn(first, last)).isEqualTo(eventsIn(model, first, last));
            assertThat(duplicates.firstEventFrom(first)).isEqualTo(model.nextClearBit(first));
            assertThat(duplicates.lastEventUpTo(first)).isEqualTo(model.previousClearBit(first));
          }
        });
  }

  @Test
  void manyRunsKeepTheTotalAndTheNewestExactAndNeverHideAnEvent() {
    SeedRunner.each(
        3,
        seed -> {
          int size = 10_000;
          BitSet model = modelOf(size, new SplittableRandom(seed));
          Duplicates duplicates = add(model.stream().boxed().toList());

          assertThat(duplicates.runs()).hasSizeLessThanOrEqualTo(Duplicates.MAX_RUNS);
          assertThat(duplicates.limit(2).eventsIn(1, size)).isEqualTo(eventsIn(model, 1, size));
          for (int first = 1; first <= size; first++) {
            long events = eventsIn(model, first, size);
            assertThat(duplicates.eventsIn(first, size))
                .isCloseTo(events, within(first > size - 50 ? 0 : 2 + events / 50));
            assertThat(duplicates.eventsIn(first, first))
                .isGreaterThanOrEqualTo(eventsIn(model, first, first));
          }
        });
  }
}
