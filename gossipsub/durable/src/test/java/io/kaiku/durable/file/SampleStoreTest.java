package io.kaiku.durable.file;

import static io.kaiku.durable.core.store.Batches.batch;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.noise;
import static io.kaiku.durable.core.store.Batches.readAll;
import static io.kaiku.durable.core.store.Batches.stream;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens a store that was written in format version 1 and not closed. Never regenerate the sample:
 * add another for a new version.
 */
class SampleStoreTest {
  private static final Path SAMPLE = Path.of("src/test/resources/store-v1");

  @Test
  void opensAStoreOfVersion1Whole(@TempDir Path parent) throws IOException {
    Path directory = parent.resolve("store");
    try (var paths = Files.walk(SAMPLE)) {
      for (Path path : paths.toList()) {
        Files.copy(path, directory.resolve(SAMPLE.relativize(path).toString()));
      }
    }
    var options = new LogStore.Options(1_024, 0, 0);
    try (var store = LogStore.open(FileDisk.open(directory), new SplittableRandom(1), options)) {
      assertThat(store.id().hex()).isEqualTo("e4e1cb631c663cf4d73c4c04022ab1ba");
      assertThat(store.topics()).containsExactly("Größe/1", "orders");
      assertThat(readAll(store.topic("Größe/1"))).containsExactly(event(stream("Größe/1", 1), 1));

      List<StoredBatch> expected = new ArrayList<>();
      for (int number = 1; number <= 12; number++) {
        expected.add(event(stream("orders", 1), number));
      }
      expected.add(batch(stream("orders", 2), 7, 5, 1_700_000_000_000L, 40));
      TopicStore orders = store.topic("orders");
      assertThat(readAll(orders)).isEqualTo(expected);
      assertThat(orders.state()).containsExactly(entry(Bytes.utf8("position"), noise(2, 20)));
      assertThat(orders.takeDamaged()).isEmpty();
    }
  }
}
