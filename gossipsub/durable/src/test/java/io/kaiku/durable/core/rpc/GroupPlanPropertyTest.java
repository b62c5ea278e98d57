package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Batches;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SeedRunner;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class GroupPlanPropertyTest {

  @Test
  void promisesExactlyTheDataCentresThatEveryMajorityHas() {
    SeedRunner.each(
        100,
        seed -> {
          var random = new SplittableRandom(seed);
          List<String> places =
              random.ints(random.nextInt(1, 9), 0, 5).mapToObj(place -> "dc" + place).toList();
          Map<PeerId, String> keepers = new TreeMap<>();
          places.forEach(place -> keepers.put(Batches.stream("", keepers.size()).author(), place));
          int fewest =
              IntStream.range(0, 1 << places.size())
                  .filter(subset -> 2 * Integer.bitCount(subset) > places.size())
                  .map(
                      subset ->
                          (int)
                              BitSet.valueOf(new long[] {subset}).stream()
                                  .mapToObj(places::get)
                                  .distinct()
                                  .count())
                  .min()
                  .orElseThrow();

          assertThat(GroupPlan.shortfallOf(keepers, 0, fewest)).isNull();
          assertThat(GroupPlan.shortfallOf(keepers, 0, fewest + 1)).contains("data centres");
        });
  }
}
