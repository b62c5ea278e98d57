package io.kaiku.durable.postgres;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import java.nio.file.Path;
import java.sql.Connection;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Waits for the real timeout of a session. */
@Tag("long")
class LockExpiryTest {
  @Test
  void aSilentKeeperLosesItsLockAndCannotWriteAgain(@TempDir Path directory) throws Exception {
    var server = new PostgresServer(directory);
    var source = server.dataSource("public");
    var stream = Batches.stream("orders", 1);
    try (var silent = PostgresStore.open(source::getConnection);
        Connection observer = source.getConnection();
        var statement = observer.createStatement()) {
      TopicStore topic = silent.topic("orders");
      topic.append(Batches.event(stream, 1));
      topic.sync();

      statement.setQueryTimeout(90);
      statement.execute(
          "SELECT pg_advisory_xact_lock(classid::int, objid::int) FROM pg_locks WHERE locktype ="
              + " 'advisory'");

      try (var successor = PostgresStore.open(source::getConnection)) {
        topic.append(Batches.event(stream, 2));
        assertThatThrownBy(topic::sync).isInstanceOf(StoreException.Failed.class);
        assertThat(successor.topic("orders").held(stream)).isEqualTo(Ranges.of(1, 1));
      }
    } finally {
      server.stop();
    }
  }
}
