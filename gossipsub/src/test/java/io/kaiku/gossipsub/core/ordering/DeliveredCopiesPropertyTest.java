package io.kaiku.gossipsub.core.ordering;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class DeliveredCopiesPropertyTest {

  @Test
  void behavesLikeASetUntilItsRangesAreMergedAndNeverForgets() {
    SeedRunner.each(
        100,
        seed -> {
          var random = new SplittableRandom(seed);
          boolean exact = seed % 2 == 0;
          int span = exact ? 2 * DeliveredCopies.MAX_RANGES : 2_000;
          var copies = new DeliveredCopies();
          var model = new TreeSet<Long>();
          for (int i = 0; i < span / 2; i++) {
            long seqno = 2L * random.nextInt(span);
            if (model.add(seqno)) {
              copies.add(seqno);
            }
          }

          assertThat(model).allMatch(copies::contains);
          assertThat(copies.count(-2, Long.MAX_VALUE)).isEqualTo(model.size());
          for (int i = 0; exact && i < 100; i++) {
            long after = random.nextInt(2 * span);
            long last = after + random.nextInt(span);
            assertThat(copies.count(after, last))
                .isEqualTo(model.subSet(after, false, last, true).size());
            assertThat(copies.contains(after & ~1)).isEqualTo(model.contains(after & ~1));
            assertThat(copies.hasAbove(after)).isEqualTo(model.higher(after) != null);
          }
        });
  }
}
