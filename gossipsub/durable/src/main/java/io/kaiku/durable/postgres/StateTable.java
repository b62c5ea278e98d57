package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.StateMap;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The state of a topic, with the changes that have not been written yet. */
final class StateTable {
  private static final String DELETE = "DELETE FROM kaiku_state WHERE topic = ? AND digest = ?";

  private final StoreSession session;
  private final int topic;
  private final StateMap values = new StateMap();
  private final TreeMap<Bytes, Optional<Bytes>> changed = new TreeMap<>();
  private final boolean wasDamaged;

  /** Loads the values that are intact, and deletes the others in the current transaction. */
  StateTable(StoreSession session, int topic) throws SQLException {
    this.session = session;
    this.topic = topic;
    record Row(Bytes key, Bytes value, int crc, Bytes digest) {}
    List<List<Object>> damaged = new ArrayList<>();
    for (Row stored :
        session.query(
            "SELECT key, value, crc, digest FROM kaiku_state WHERE topic = ?",
            row ->
                new Row(
                    Bytes.wrap(row.getBytes(1)),
                    Bytes.wrap(row.getBytes(2)),
                    row.getInt(3),
                    Bytes.wrap(row.getBytes(4))),
            topic)) {
      if (stored.crc == Columns.crc(stored.key, stored.value)) {
        values.put(stored.key, stored.value);
      } else {
        damaged.add(List.of(topic, stored.digest));
      }
    }
    session.defer(DELETE, damaged);
    wasDamaged = !damaged.isEmpty();
  }

  boolean wasDamaged() {
    return wasDamaged;
  }

  StateMap values() {
    return values;
  }

  void put(Bytes key, @Nullable Bytes value) {
    values.put(key, value);
    changed.put(key, Optional.ofNullable(value));
  }

  boolean hasWrites() {
    return !changed.isEmpty();
  }

  /** Writes the changes in the current transaction. */
  void write() {
    List<List<Object>> updated = new ArrayList<>();
    List<List<Object>> deleted = new ArrayList<>();
    changed.forEach(
        (key, change) ->
            change.ifPresentOrElse(
                value ->
                    updated.add(
                        List.of(topic, Sha256.of(key), key, value, Columns.crc(key, value))),
                () -> deleted.add(List.of(topic, Sha256.of(key)))));
    session.defer(DELETE, deleted);
    session.defer(
        """
        INSERT INTO kaiku_state VALUES (?, ?, ?, ?, ?) ON CONFLICT (topic, digest)
        DO UPDATE SET key = excluded.key, value = excluded.value, crc = excluded.crc\
        """,
        updated);
    changed.clear();
  }
}
