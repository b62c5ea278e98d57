package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The batches of a topic, with those that have not been written yet. */
final class BatchTable {
  private static final String OF_STREAM = " FROM kaiku_batches WHERE topic = ? AND stream = ?";
  private static final String AT_OR_BEFORE =
      OF_STREAM + " AND first <= ? ORDER BY first DESC LIMIT 1";

  /** The cost of deleting a row, in addition to its body and in bytes of a body. */
  private static final int ROW_COST = 8 << 10;

  // The cost of one step of expiry, which must end well within the socket timeout.
  private static final long MIN_STEP_COST = 64 << 20;
  private static final long MAX_STEP_COST = 512 << 20;

  /** Selects the rows of the next step, with a condition. Its order must be total. */
  private static final String STEP =
      """
      WITH step AS (SELECT * FROM (
        SELECT *, sum(size + ?) OVER (ORDER BY :order) AS cost FROM (
          SELECT ctid AS address, stream, first, count, time_ms, octet_length(body) AS size
          FROM kaiku_batches WHERE topic = ? AND :condition
          ORDER BY :order LIMIT ?) AS oldest) AS summed
        WHERE cost <= ?)
      """;

  private static final String WITH_STEP =
      STEP.replace(":condition", "time_ms < ?").replace(":order", "time_ms, first, stream");
  private static final String WITH_STEP_IN_RANGE =
      STEP.replace(":condition", "stream = ? AND first BETWEEN ? AND ? AND first + count - 1 <= ?")
          .replace(":order", "first");

  /** Deletes the rows of a step, and selects their summaries. */
  private static final String DELETE_STEP =
      """
      , deleted AS (DELETE FROM kaiku_batches WHERE ctid = ANY (ARRAY(SELECT address FROM step))
        RETURNING stream, first, count, time_ms, octet_length(body) AS size)
      """
          + StreamSummaries.SUMMARISE
          + " FROM deleted GROUP BY stream";

  private final StoreSession session;
  private final String name;
  private final int topic;
  private final StreamSummaries streams;
  private final List<StoredBatch> unwritten = new ArrayList<>();

  /** It grows by what was appended since the last step, so that expiry keeps up with publishers. */
  private long stepCost = MIN_STEP_COST;

  /** No batch is older than this. It is null until it is needed, and again after a deletion. */
  private @Nullable Long oldestMs;

  BatchTable(StoreSession session, String name, int topic, StreamSummaries streams) {
    this.session = session;
    this.name = name;
    this.topic = topic;
    this.streams = streams;
  }

  void append(StoredBatch batch) {
    unwritten.add(batch);
    if (oldestMs != null) {
      oldestMs = Math.min(oldestMs, batch.timeMs());
    }
    stepCost = Math.min(MAX_STEP_COST, stepCost + ROW_COST + batch.size());
    streams.add(
        new StreamSummaries.Summary(
            batch.stream(),
            Ranges.of(batch.first(), batch.last()),
            batch.timeMs(),
            (long) batch.size() + StreamSummaries.ROW_BYTES));
  }

  boolean hasWrites() {
    return !unwritten.isEmpty();
  }

  /** Writes the appended batches in the current transaction. */
  void write() {
    List<List<Object>> rows = new ArrayList<>();
    for (StoredBatch batch : unwritten) {
      Bytes stream = Columns.encode(batch.stream());
      rows.add(
          List.of(
              topic,
              stream,
              batch.first(),
              batch.count(),
              batch.timeMs(),
              crc(batch),
              batch.body()));
    }
    // A row can exist without being held, if the summary of its stream was lost.
    session.defer(
        """
        INSERT INTO kaiku_batches VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT (topic, stream, first)
        DO UPDATE SET count = excluded.count, time_ms = excluded.time_ms, crc = excluded.crc,
          body = excluded.body\
        """,
        rows);
    unwritten.clear();
  }

  /** Returns the batch with an event, or null if its row is missing or damaged. */
  @Nullable StoredBatch read(StreamId stream, long number) throws SQLException {
    StoredBatch buffered = findUnwritten(stream, number);
    if (buffered != null) {
      return buffered;
    }
    Row row = rowAtOrBefore(stream, number);
    return row != null && row.isIntact() && row.batch.last() >= number ? row.batch : null;
  }

  /** Returns the timestamp of the batch with an event, or -1 if its row is missing. */
  long timeOf(StreamId stream, long number) throws SQLException {
    StoredBatch buffered = findUnwritten(stream, number);
    if (buffered != null) {
      return buffered.timeMs();
    }
    List<Long> times =
        session.query(
            "SELECT time_ms, first + count" + AT_OR_BEFORE,
            row -> row.getLong(2) > number ? row.getLong(1) : -1,
            topic,
            Columns.encode(stream),
            number);
    return times.isEmpty() ? -1 : times.getFirst();
  }

  /**
   * Forgets an event that cannot be read, and all others between the adjacent intact rows. The
   * numbers of a damaged row cannot be trusted to say which events it held.
   */
  void forget(StreamId stream, long number) throws SQLException {
    Bytes key = Columns.encode(stream);
    long bytes = 0;
    Row before = rowAtOrBefore(stream, number);
    while (before != null && !(before.isIntact() && before.batch.last() < number)) {
      session.update("DELETE" + OF_STREAM + " AND first = ?", topic, key, before.batch.first());
      bytes += before.batch.size() + StreamSummaries.ROW_BYTES;
      before = rowAtOrBefore(stream, number);
    }
    String next = "SELECT coalesce(min(first), ?)" + OF_STREAM + " AND first > ?";
    long end =
        session
            .query(next, row -> row.getLong(1), Long.MAX_VALUE - 1, topic, key, number)
            .getFirst();
    Ranges lost =
        Ranges.of(before == null ? 1 : before.batch.last() + 1, Math.max(number, end - 1));
    streams.remove(new StreamSummaries.Summary(stream, lost, -1, bytes));
  }

  /** Returns a time before which there is no batch, mostly without a query. */
  long oldestMs() throws SQLException {
    if (oldestMs == null) {
      oldestMs =
          unwritten.stream()
              .mapToLong(StoredBatch::timeMs)
              .reduce(oldestRowMs(session, topic), Math::min);
    }
    return oldestMs;
  }

  private static long oldestRowMs(StoreSession session, int topic) throws SQLException {
    String oldest = "SELECT time_ms FROM kaiku_batches WHERE topic = ? ORDER BY time_ms LIMIT 1";
    List<Long> times = session.query(oldest, row -> row.getLong(1), topic);
    return times.isEmpty() ? Long.MAX_VALUE : times.getFirst();
  }

  SortedMap<StreamId, Long> expiring(long horizonMs) throws SQLException {
    SortedMap<StreamId, Long> highest = new TreeMap<>();
    queryStep(
            "SELECT stream, max(first + count - 1) FROM step GROUP BY stream",
            row -> Map.entry(Columns.stream(name, row.getBytes(1)), row.getLong(2)),
            horizonMs)
        .forEach(entry -> highest.put(entry.getKey(), entry.getValue()));
    return highest;
  }

  /** Deletes one step of the oldest batches in the current transaction. */
  void dropBefore(long horizonMs) throws SQLException {
    queryStep(DELETE_STEP, streams::summary, horizonMs).forEach(streams::remove);
    oldestMs = null;
  }

  /** Deletes one step of the batches that have only some events, in the current transaction. */
  void drop(Map<StreamId, Ranges> events) throws SQLException {
    for (Map.Entry<StreamId, Ranges> stream : events.entrySet()) {
      Ranges held = stream.getValue().intersect(streams.get(stream.getKey()).held());
      for (int i = 0; i < held.size(); i++) {
        List<StreamSummaries.Summary> deleted =
            session.query(
                WITH_STEP_IN_RANGE + DELETE_STEP,
                streams::summary,
                ROW_COST,
                topic,
                Columns.encode(stream.getKey()),
                held.first(i),
                held.last(i),
                held.last(i),
                stepCost / ROW_COST,
                stepCost);
        deleted.forEach(streams::remove);
        if (!deleted.isEmpty()) {
          oldestMs = null;
          return;
        }
      }
    }
  }

  void resetStep() {
    stepCost = MIN_STEP_COST;
  }

  /** Deletes one step of any batches of a topic, and returns whether none is left. */
  static boolean deleteStep(StoreSession session, int topic) throws SQLException {
    session.update(
        WITH_STEP + "DELETE FROM kaiku_batches WHERE ctid = ANY (ARRAY(SELECT address FROM step))",
        ROW_COST,
        topic,
        Long.MAX_VALUE,
        MIN_STEP_COST / ROW_COST,
        MIN_STEP_COST);
    return oldestRowMs(session, topic) == Long.MAX_VALUE;
  }

  private <T> List<T> queryStep(String sql, StoreSession.Mapper<T> mapper, long horizonMs)
      throws SQLException {
    return session.query(
        WITH_STEP + sql, mapper, ROW_COST, topic, horizonMs, stepCost / ROW_COST, stepCost);
  }

  /** Reads no more rows than the largest step deletes. */
  long horizonToFree(long bytes) throws SQLException {
    String horizon =
        """
        WITH oldest AS NOT MATERIALIZED (
          SELECT time_ms, sum(octet_length(body) + ?) OVER (ORDER BY time_ms) AS freed
          FROM kaiku_batches WHERE topic = ? ORDER BY time_ms LIMIT ?)
        SELECT coalesce(
          (SELECT time_ms + 1 FROM oldest WHERE freed >= ? ORDER BY time_ms LIMIT 1),
          (SELECT max(time_ms) + 1 FROM oldest),
          -1)
        """;
    return session
        .query(
            horizon,
            row -> row.getLong(1),
            StreamSummaries.ROW_BYTES,
            topic,
            MAX_STEP_COST / ROW_COST,
            bytes)
        .getFirst();
  }

  private record Row(StoredBatch batch, int crc) {
    boolean isIntact() {
      return crc == BatchTable.crc(batch);
    }
  }

  private @Nullable Row rowAtOrBefore(StreamId stream, long number) throws SQLException {
    List<Row> rows =
        session.query(
            "SELECT first, count, time_ms, body, crc" + AT_OR_BEFORE,
            row -> {
              Bytes body = Bytes.wrap(row.getBytes(4));
              return new Row(
                  new StoredBatch(stream, row.getLong(1), row.getInt(2), row.getLong(3), body),
                  row.getInt(5));
            },
            topic,
            Columns.encode(stream),
            number);
    return rows.isEmpty() ? null : rows.getFirst();
  }

  private @Nullable StoredBatch findUnwritten(StreamId stream, long number) {
    for (StoredBatch batch : unwritten) {
      if (batch.first() <= number && number <= batch.last() && batch.stream().equals(stream)) {
        return batch;
      }
    }
    return null;
  }

  private static int crc(StoredBatch batch) {
    return Columns.crc(
        Columns.encode(batch.stream()), batch.body(), batch.first(), batch.count(), batch.timeMs());
  }
}
