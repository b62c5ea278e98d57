package io.kaiku.lab.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class PeerSetPropertyTest {
  @Test
  void agreesWithATreeSet() {
    SeedRunner.each(
        5,
        seed -> {
          var random = new SplittableRandom(seed);
          var set = new PeerSet();
          var model = new TreeSet<Integer>();
          for (int i = 0; i < 300; i++) {
            int peer = random.nextInt(60);
            assertThat(set.contains(peer)).isEqualTo(model.contains(peer));
            if (random.nextInt(3) > 0) {
              assertThat(set.add(peer)).isEqualTo(model.add(peer));
            } else {
              assertThat(set.remove(peer)).isEqualTo(model.remove(peer));
            }
          }
          assertThat(set.snapshot()).containsExactlyElementsOf(model);
        });
  }
}
