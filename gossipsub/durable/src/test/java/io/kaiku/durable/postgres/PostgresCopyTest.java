package io.kaiku.durable.postgres;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.admin.ScriptedKeeper;
import io.kaiku.durable.admin.StoreAdmin;
import io.kaiku.durable.core.keeper.TopicAudit;
import io.kaiku.durable.core.log.Disks;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.kernel.bytes.Bytes;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class PostgresCopyTest {
  @Test
  void copiesALogStoreToADatabaseAndBack(@TempDir Path database, @TempDir Path directory)
      throws Exception {
    Path first = directory.resolve("first");
    Path second = directory.resolve("second");
    Bytes value = Bytes.utf8("value");
    List<StoredBatch> batches;
    try (EventStore store = open(first)) {
      appendEvents(store.topic("orders"), Batches.stream("orders", 1), 1, 50);
      store.topic("orders").put(value, value);
      batches = readAll(store.topic("orders"));
    }

    var server = new PostgresServer(database);
    try {
      String url = server.dataSource("public").getUrl() + "&user=kaiku";
      var unused = new StoreAdmin(done -> {}).copy(first.toString(), url);
      assertThatThrownBy(() -> new StoreAdmin(done -> {}).copy(first.toString(), url))
          .hasMessageContaining("already holds a store");
      assertThat(new StoreAdmin(done -> {}).copy(url, second.toString()).topics())
          .singleElement()
          .returns(50L, TopicAudit.Result::events);
    } finally {
      server.stop();
    }

    try (EventStore store = open(second.resolve("events"))) {
      assertThat(readAll(store.topic("orders"))).isEqualTo(batches);
      assertThat(store.topic("orders").state()).hasSize(1).containsEntry(value, value);
    }
  }

  @Test
  void anOrderedTopicContinuesInADatabaseAndBack(@TempDir Path database, @TempDir Path directory)
      throws Exception {
    Path first = directory.resolve("first");
    Path second = directory.resolve("second");
    try (var keeper = new ScriptedKeeper(ScriptedKeeper.open(first), 1)) {
      keeper.declare("orders");
      keeper.publish("orders", "a");
    }
    try (EventStore store = ScriptedKeeper.open(first)) {
      ScriptedKeeper.addUnconverted(store, "old");
    }

    var server = new PostgresServer(database);
    try {
      var source = server.dataSource("public");
      String url = source.getUrl() + "&user=kaiku";
      new StoreAdmin(done -> {}).copy(first.toString(), url);
      EventStore store = PostgresStore.open(source::getConnection);
      assertThat(store.version()).isEqualTo(2);
      try (var keeper = new ScriptedKeeper(store, 2)) {
        keeper.publish("orders", "a", "b");
      }
      assertThat(StoreAdmin.remove(url, "old")).hasSize(2);
      assertThat(new StoreAdmin(done -> {}).copy(url, second.toString()).topics()).hasSize(4);
    } finally {
      server.stop();
    }

    try (var keeper = new ScriptedKeeper(ScriptedKeeper.open(second), 3)) {
      keeper.publish("orders", "b", "c");
      assertThat(keeper.events("orders")).containsExactly("1/1 a", "2/3 b", "3/5 c");
    }
  }

  private static EventStore open(Path directory) {
    return LogStore.open(FileDisk.open(directory), new SplittableRandom(1), Disks.SMALL);
  }
}
