package io.kaiku.gossipsub.core.ordering;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.Batch;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class CachedBatchTest {
  @Test
  void batchesOfAnySizeStayIntactWhileThePagesOfOthersAreReused() {
    var random = new SplittableRandom(1);
    var pool = new PagePool();
    var author = new TestBatches(1);
    List<Map.Entry<CachedBatch, Batch>> cache = new ArrayList<>();
    for (int round = 0; round < 200; round++) {
      String event = (round + " ").repeat(random.nextInt(PagePool.MIN_PAGED_BYTES));
      Batch batch = author.next(event).batch();
      cache.add(Map.entry(new CachedBatch(batch, author.author(), 0, pool), batch));

      if (cache.size() > 5) {
        var oldest = cache.remove(random.nextInt(cache.size()));
        CachedBatch cached = oldest.getKey();
        assertThat(cached.batch().message()).isEqualTo(oldest.getValue().message());
        assertThat(cached.cost()).isBetween((long) cached.size, cached.size * 9L / 8 + 200);

        cached.evict(pool);
        cached.evict(pool);
        assertThat(cached.isEvicted()).isTrue();
        assertThat(cached.read()).isNull();
      }
    }
  }
}
