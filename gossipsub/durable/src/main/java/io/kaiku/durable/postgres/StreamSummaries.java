package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A summary of each stream of a topic, so that opening reads no batches. It is held in memory, and
 * written in the same transaction as the batches.
 */
final class StreamSummaries {

  /** The space of a batch's row and index entries, without its body. */
  static final int ROW_BYTES = 200;

  /** Selects a {@link Summary} from rows of batches that are grouped by stream. */
  static final String SUMMARISE =
      "SELECT stream, range_agg(int8range(first, first + greatest(count, 1))), max(time_ms),"
          + " sum(size + "
          + ROW_BYTES
          + ")";

  /** Some or all batches of a stream. */
  record Summary(StreamId stream, Ranges held, long newestMs, long bytes) {
    int crc() {
      return Columns.crc(Columns.encode(stream), Bytes.utf8(Columns.encode(held)), newestMs, bytes);
    }
  }

  private final StoreSession session;
  private final String name;
  private final int topic;
  private final TreeMap<StreamId, Summary> streams = new TreeMap<>();
  private final TreeSet<StreamId> changed = new TreeSet<>();
  private long bytes;

  /** Loads the summaries, and computes damaged ones from the batches. */
  StreamSummaries(StoreSession session, String name, int topic) throws SQLException {
    this.session = session;
    this.name = name;
    this.topic = topic;
    record Row(Summary summary, int crc) {}
    for (Row stored :
        session.query(
            "SELECT stream, held, newest_ms, bytes, crc FROM kaiku_streams WHERE topic = ?",
            row -> new Row(summary(row), row.getInt(5)),
            topic)) {
      if (stored.crc == stored.summary.crc()) {
        add(stored.summary);
        changed.remove(stored.summary.stream);
      } else {
        changed.add(stored.summary.stream);
        String rows =
            " FROM (SELECT *, octet_length(body) AS size FROM kaiku_batches) AS batches"
                + " WHERE topic = ? AND stream = ? GROUP BY stream";
        session
            .query(SUMMARISE + rows, this::summary, topic, Columns.encode(stored.summary.stream))
            .forEach(this::add);
      }
    }
    write();
  }

  Summary summary(ResultSet row) throws SQLException {
    return new Summary(
        Columns.stream(name, row.getBytes(1)),
        Columns.ranges(row.getString(2)),
        row.getLong(3),
        row.getLong(4));
  }

  NavigableSet<StreamId> ids() {
    return streams.navigableKeySet();
  }

  Summary get(StreamId stream) {
    Summary summary = streams.get(stream);
    return summary != null ? summary : new Summary(stream, Ranges.EMPTY, -1, 0);
  }

  long bytes() {
    return bytes;
  }

  void add(Summary added) {
    Summary old = get(added.stream);
    long newestMs = Math.max(old.newestMs, added.newestMs);
    replace(old, old.held.union(added.held), newestMs, old.bytes + added.bytes);
  }

  void remove(Summary removed) {
    Summary old = get(removed.stream);
    replace(
        old, old.held.minus(removed.held), old.newestMs, Math.max(0, old.bytes - removed.bytes));
  }

  private void replace(Summary old, Ranges held, long newestMs, long size) {
    bytes -= old.bytes;
    if (held.isEmpty()) {
      streams.remove(old.stream);
    } else {
      streams.put(old.stream, new Summary(old.stream, held, newestMs, size));
      bytes += size;
    }
    changed.add(old.stream);
  }

  /** Writes the changed summaries in the current transaction. */
  void write() {
    List<List<Object>> updated = new ArrayList<>();
    List<List<Object>> deleted = new ArrayList<>();
    for (StreamId stream : changed) {
      Summary now = get(stream);
      Bytes key = Columns.encode(stream);
      if (now.held.isEmpty()) {
        deleted.add(List.of(topic, key));
      } else {
        updated.add(
            List.of(topic, key, Columns.encode(now.held), now.newestMs, now.bytes, now.crc()));
      }
    }
    session.defer("DELETE FROM kaiku_streams WHERE topic = ? AND stream = ?", deleted);
    session.defer(
        """
        INSERT INTO kaiku_streams VALUES (?, ?, ?::int8multirange, ?, ?, ?)
        ON CONFLICT (topic, stream) DO UPDATE SET held = excluded.held,
          newest_ms = excluded.newest_ms, bytes = excluded.bytes, crc = excluded.crc\
        """,
        updated);
    changed.clear();
  }
}
