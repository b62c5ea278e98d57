package io.kaiku.durable.core.order;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Compares the index with a map, while it grows and shrinks. */
class RowIndexPropertyTest {

  @Test
  void itBehavesLikeAMapAndSurvivesItsEncoding() {
    SeedRunner.each(20, seed -> check(new SplittableRandom(seed)));
  }

  private static void check(SplittableRandom random) {
    var index = new RowIndex();
    Map<Bytes, RowIndex.Row> model = new HashMap<>();
    List<Bytes> hashes =
        IntStream.range(0, 1 + random.nextInt(3_000))
            .mapToObj(i -> RowIndex.hashOf("k" + i))
            .toList();
    long offset = 0;
    for (int percentOfPuts : List.of(90, 5, 50)) {
      for (int step = 0; step < 3 * hashes.size(); step++) {
        Bytes hash = hashes.get(random.nextInt(hashes.size()));
        if (random.nextInt(100) < percentOfPuts) {
          var version = new EventVersion(random.nextLong(1L << 47), random.nextLong(), ++offset);
          var row =
              new RowIndex.Row(
                  offset,
                  10 * offset,
                  random.nextLong(1_000),
                  version,
                  1 + random.nextInt(100),
                  random.nextInt(4) == 0);
          index.put(hash, row);
          model.put(hash, row);
        } else {
          index.remove(hash);
          model.remove(hash);
        }
      }
      Ranges lost = Ranges.of(1 + offset / 2, 1 + offset * 2 / 3);
      index.removeAll(lost);
      model.values().removeIf(row -> lost.contains(row.offset()));
      assertEqual(index, model, hashes);
      assertEqual(copyOf(index), model, hashes);
    }
  }

  private static RowIndex copyOf(RowIndex index) {
    var copy = new RowIndex();
    assertThatCode(() -> copy.restore(index.encode())).doesNotThrowAnyException();
    assertThat(copy.encode()).isEqualTo(index.encode());
    return copy;
  }

  private static void assertEqual(
      RowIndex index, Map<Bytes, RowIndex.Row> model, List<Bytes> hashes) {
    assertThat(hashes).allMatch(hash -> Objects.equals(index.get(hash), model.get(hash)));
    var bytes =
        model.values().stream()
            .collect(
                Collectors.partitioningBy(
                    RowIndex.Row::isTombstone, Collectors.summarizingLong(RowIndex.Row::bytes)));
    assertThat(index.size()).isEqualTo(model.size());
    assertThat((long) index.keys()).isEqualTo(bytes.get(false).getCount());
    assertThat(index.liveBytes()).isEqualTo(bytes.get(false).getSum());
    assertThat(index.tombstoneBytes()).isEqualTo(bytes.get(true).getSum());
    long[] offsets = model.values().stream().mapToLong(RowIndex.Row::offset).sorted().toArray();
    assertThat(index.offsetsBefore(new RowIndex.Oldest(Long.MAX_VALUE, 0, 0))).isEqualTo(offsets);
    assertThat(index.oldest().offset())
        .isEqualTo(offsets.length == 0 ? Long.MAX_VALUE : offsets[0]);
  }
}
