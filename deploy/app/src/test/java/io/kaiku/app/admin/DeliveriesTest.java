package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.admin.Deliveries.Deadline;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DeliveriesTest {
  private static final long TIMEOUT_MS = 30_000;

  @Test
  void aSteadyClientMeetsEveryDeadlineButThatOfADeliveryThatItDrops() {
    var deliveries = new Deliveries<Integer>(TIMEOUT_MS);
    IntStream.range(0, 256).forEach(i -> deliveries.add("d" + i, i, 0));

    for (int i = 0; i < 200; i++) {
      assertThat(deliveries.firstDeadline())
          .contains(new Deadline("d" + i, i * 1_000L + TIMEOUT_MS));
      assertThat(deliveries.remove("d" + i, (i + 1) * 1_000L)).contains(i);
    }
    deliveries.remove("d201", 220_000);

    assertThat(deliveries.firstDeadline()).contains(new Deadline("d200", 230_000));
  }

  @Test
  void itAgreesWithAModelThatMovesEachDeadlineAtOnce() {
    for (int seed = 0; seed < 100; seed++) {
      var random = new SplittableRandom(seed);
      var deliveries = new Deliveries<Integer>(TIMEOUT_MS);
      Map<Integer, Long> model = new LinkedHashMap<>();
      Map<Integer, Long> fixed = new LinkedHashMap<>();
      for (int step = 0; step < 100; step++) {
        long nowMs = step * 1_000L;
        int id = random.nextInt(step + 1);
        if (!model.containsKey(id)) {
          model.put(step, deliveries.add("" + step, step, nowMs));
          continue;
        }
        if (random.nextInt(4) == 0) {
          fixed.put(id, nowMs + random.nextLong(2 * TIMEOUT_MS));
          deliveries.extend("" + id, fixed.get(id), nowMs);
        } else {
          model.remove(id);
          deliveries.remove("" + id, nowMs);
        }
        model.replaceAll(
            (other, atMs) -> fixed.getOrDefault(other, other > id ? nowMs + TIMEOUT_MS : atMs));

        assertThat(deliveries.firstDeadline().map(Deadline::atMs))
            .as("seed %d", seed)
            .isEqualTo(model.values().stream().min(Long::compare));
      }
    }
  }
}
