package io.kaiku.gossipsub.core.ordering;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class CachedBatchesTest {
  private final PagePool pool = new PagePool();

  /** A log, and the batches that it should hold. */
  private final class Model {
    final CachedBatches log = new CachedBatches();
    final TestBatches author = new TestBatches(1);
    final List<Map.Entry<CachedBatch, Batch>> batches = new ArrayList<>();

    void append(String... events) {
      Batch batch = author.next(events).batch();
      batches.add(Map.entry(log.append(batch, batch.first(), pool), batch));
    }

    void checkAndEvict(int count) {
      for (int i = 0; i < count; i++) {
        Batch batch = batches.get(i).getValue();
        assertThat(batches.get(i).getKey().batch().message()).isEqualTo(batch.message());
        assertThat(log.find(batch.first())).isEqualTo(log.find(batch.last())).isEqualTo(i);
        assertThat(log.storedMs(i)).isEqualTo(batch.first());
      }
      log.evictOldest(count, pool);
      assertThat(batches.subList(0, count))
          .allMatch(gone -> gone.getKey().isEvicted() && gone.getKey().read() == null);
      batches.subList(0, count).clear();
      assertThat(log.find(Long.MAX_VALUE)).isEqualTo(batches.size());
    }
  }

  @Test
  void batchesOfAnySizeStayIntactWhileThePagesOfOthersAreReused() {
    SeedRunner.each(
        10,
        seed -> {
          var random = new SplittableRandom(seed);
          List<Model> models = List.of(new Model(), new Model(), new Model());
          for (int round = 0; round < 500; round++) {
            Model model = models.get(random.nextInt(models.size()));
            if (random.nextInt(8) > 0) {
              model.append("first", (round + " ").repeat(random.nextInt(1 << random.nextInt(16))));
            } else {
              model.checkAndEvict(random.nextInt(model.batches.size() + 1));
            }
          }
          for (Model model : models) {
            model.checkAndEvict(model.batches.size());
            assertThat(model.log.cost()).isZero();
          }
        });
  }

  @Test
  void aLogOfAnyLengthWastesLittle() {
    var model = new Model();
    long bytes = 0;
    for (int count = 1; count < 1_000; count++) {
      model.append("x".repeat(300));
      bytes += model.batches.getLast().getKey().size;
      assertThat(model.log.cost()).isBetween(bytes, bytes * 9 / 8 + 140L * count);
    }
  }
}
