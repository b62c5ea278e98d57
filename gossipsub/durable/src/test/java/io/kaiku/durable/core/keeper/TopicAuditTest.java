package io.kaiku.durable.core.keeper;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.log.Disks;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TopicAuditTest {
  private static final StreamId STREAM = Batches.stream("orders", 1);

  @ParameterizedTest
  @CsvSource({"1, 0, 3", "3, 3, 0"})
  void acknowledgedEventsThatAreAbsentAreDamageOnlyAtALoneKeeper(
      int keepers, long behind, long damaged, @TempDir Path directory) {
    try (var store =
        LogStore.open(FileDisk.open(directory), new SplittableRandom(1), Disks.SMALL)) {
      TopicStore topic = store.topic("orders");
      EarlierStore.putManifest(store, "orders", manifest(keepers));
      SavedState.putStream(topic, new StreamState(STREAM, Ranges.EMPTY, Ranges.of(1, 3), 10, 100));
      appendEvents(topic, STREAM, 3, 7);

      TopicAudit.Result result = new TopicAudit("orders", topic).result(false, false, null);

      assertThat(result.events()).isEqualTo(4);
      assertThat(result.behind()).isEqualTo(behind);
      assertThat(result.damaged().getOrDefault(STREAM, Ranges.EMPTY).count()).isEqualTo(damaged);
    }
  }

  private static Manifest manifest(int count) {
    var keepers = new LinkedHashMap<PeerId, String>();
    IntStream.range(0, count)
        .forEach(index -> keepers.put(Batches.stream("orders", index).author(), "eu"));
    return new Manifest(
        1,
        keepers,
        List.of(),
        1,
        1,
        new Manifest.Retention(86_400_000, Long.MAX_VALUE, false),
        Manifest.Access.OPEN);
  }
}
