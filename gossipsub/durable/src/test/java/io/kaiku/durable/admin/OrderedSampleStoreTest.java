package io.kaiku.durable.admin;

import static io.kaiku.durable.admin.ScriptedKeeper.LEGACY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.store.EventStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens a store of format version 2. It has a converted topic, a closed stream, duplicates,
 * positions, and a record after the checkpoint. Never regenerate the sample: add another for a new
 * version.
 */
class OrderedSampleStoreTest {
  private static final Path SAMPLE = Path.of("src/test/resources/store-v2");
  private static final String ORDERS = "orders";
  private static final String BILLING = "billing";
  private static final Generation GENERATION = new Generation(1, ScriptedKeeper.START_MS, 7);

  @Test
  void continuesTheSample(@TempDir Path data) throws IOException {
    try (var paths = Files.walk(SAMPLE)) {
      for (Path path : paths.toList()) {
        Files.copy(path, data.resolve("events").resolve(SAMPLE.relativize(path).toString()));
      }
    }
    check(data);
  }

  private static void check(Path data) {
    StoreAdmin.Report report = new StoreAdmin(done -> {}).verify(data.toString());
    assertThat(report.damagedFiles()).isEmpty();
    assertThat(report.topics())
        .hasSize(4)
        .allMatch(topic -> topic.isOrdered() && topic.damaged().isEmpty());

    EventStore store = ScriptedKeeper.open(data);
    assertThat(store.version()).isEqualTo(2);
    assertThat(Objects.requireNonNull(StoppedKeeper.checkpointOf(store)).ids()).isEqualTo(3);
    try (var keeper = new ScriptedKeeper(store, 3)) {
      assertThat(keeper.manage(CatalogueRequest.list("")).topics())
          .extracting(TopicEntry::name, TopicEntry::origin)
          .containsExactly(
              tuple(LEGACY, TopicEntry.Origin.CONVERTED), tuple(ORDERS, TopicEntry.Origin.CREATED));
      assertThat(commit(keeper, LEGACY, 0, 2)).containsExactly(BucketOffsets.of(1));
      assertThat(commit(keeper, ORDERS, 0, 2)).containsExactly(BucketOffsets.of(2));
      for (KeptBatch retried : keeper.batches(ORDERS)) {
        assertThat(keeper.append(retried.signed()))
            .map(Receipt::onlyPlace)
            .containsExactly(retried.receipt(List.of()).onlyPlace());
      }
      keeper.publish(ORDERS, "a", "c", "d");
      assertThat(keeper.events(ORDERS)).containsExactly("1/1 a", "1/2 b", "2/5 c", "3/8 d");
      assertThat(keeper.events(LEGACY)).containsExactly("0/0 old", "0/0 older", "1/1 new");
    }
  }

  /**
   * Claims all buckets, commits a position in the first stream, and returns the stored positions.
   */
  private static Collection<BucketOffsets> commit(
      ScriptedKeeper keeper, String topic, long position, long token) {
    var offsets = Map.of(keeper.batches(topic).getFirst().stream(), BucketOffsets.of(position));
    var claims = List.of(new Claim(-1, token, false));
    var heartbeat =
        new Heartbeat(
            1,
            token,
            BILLING,
            GENERATION,
            true,
            true,
            claims,
            offsets,
            "handler",
            FailureState.EMPTY,
            new SubscriptionDetails.Load("", 1, 0, 0, false),
            0);
    return keeper.request(topic, heartbeat, Grant.class).progress().offsets().values();
  }
}
