package io.kaiku.streams.internal.spi;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TableClient;
import io.kaiku.durable.actor.TableFeed;
import io.kaiku.durable.core.consume.TableFollower;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.kernel.error.Causes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Some rows of a table as they were at one offset, in the order of their keys. They count as the
 * memory of a view until it is closed. It is not thread-safe.
 *
 * @param <R> what is kept of a row
 */
public final class TableScan<R> implements AutoCloseable {
  /** About what a row takes beyond its key and the size that its selection states. */
  private static final int ROW_BYTES = 256;

  /**
   * The rows that a list keeps beyond its limit, in place of those that are deleted later in the
   * log.
   */
  private static final int LIST_RESERVE = 256;

  private final String table;
  private final String first;
  private final Selection<R> selection;
  private final int limit;
  private final NavigableMap<String, R> rows = new TreeMap<>();

  /** The positions that differ from their keys, and the reverse. */
  private final Map<String, String> positions = new HashMap<>();

  private final Map<String, String> keys = new HashMap<>();

  /** The lowest position that was left out for the limit, or null. */
  private @Nullable String end;

  private long lastOffset;
  private long heapBytes;

  /** Chooses rows. */
  public interface Selection<R> {
    /** Returns what to keep of a write, which can be a tombstone, or null for nothing. */
    @Nullable R select(TableRow write, String key);

    long sizeOf(R kept);

    /** Returns the text by which a row is sorted, which no other key has. */
    default String positionOf(String key, R kept) {
      return key;
    }
  }

  private TableScan(String table, Selection<R> selection, String first, int limit) {
    this.first = first;
    this.table = table;
    this.selection = selection;
    this.limit = limit;
  }

  /**
   * Reads a whole table, and keeps its first selected rows. It blocks.
   *
   * @throws DurableFailure if the table cannot be read
   */
  public static <R> TableScan<R> run(
      TableClient client, String table, Selection<R> selection, int limit) {
    return run(client.follow(table), new TableScan<>(table, selection, "", limit));
  }

  /** Returns the first selected rows from a position on, with as many scans as that takes. */
  public static <R> List<R> list(
      TableClient client,
      String table,
      boolean isAtWriter,
      Selection<R> selection,
      String first,
      int limit) {
    List<R> found = new ArrayList<>();
    // A table whose early rows were all deleted takes few scans, because the reserve grows.
    long reserve = LIST_RESERVE;
    for (String next = first; next != null && found.size() < limit; reserve *= 4) {
      try (var scan =
          run(
              client.follow(table, isAtWriter),
              new TableScan<>(
                  table, selection, next, Math.clamp(limit + reserve, 1, Integer.MAX_VALUE)))) {
        scan.rows.values().stream().limit(limit - found.size()).forEach(found::add);
        next = scan.end;
      }
    }
    return List.copyOf(found);
  }

  private static <R> TableScan<R> run(TableFeed feed, TableScan<R> scan) {
    boolean isDone = false;
    try (feed) {
      while (!isDone) {
        isDone = scan.onEvent(feed.take());
      }
      return scan;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Causes.attach(DurableFailure.stopped(), e);
    } finally {
      if (!isDone) {
        scan.close();
      }
    }
  }

  private boolean onEvent(TableFollower.Event event) {
    if (event instanceof TableFollower.Loading(DurableMessage.TableExtent extent)) {
      close();
      lastOffset = extent.end() == null ? 0 : extent.end().offset();
    } else if (event instanceof TableFollower.Rows(KeptBatch record, int fromIndex)) {
      IntFunction<TableRow> reader = TableRow.readerOf(record);
      for (int index = fromIndex; index < record.count(); index++) {
        if (record.setsRow(index)) {
          apply(reader.apply(index));
        }
      }
      lastOffset = Math.max(lastOffset, LogStream.offsetOf(record.stream(), record.last()));
      ViewMemory.SHARED.requireRoom(table, 0);
    }
    return event instanceof TableFollower.Current;
  }

  private void apply(TableRow write) {
    String key = write.attributes().key();
    remove(positions.getOrDefault(key, key));
    R kept = selection.select(write, key);
    String position = kept == null ? null : selection.positionOf(key, kept);
    if (kept == null
        || position == null
        || position.compareTo(first) < 0
        || (end != null && position.compareTo(end) >= 0)) {
      return;
    }
    rows.put(position, kept);
    account(position, kept, 1);
    if (!position.equals(key)) {
      positions.put(key, position);
      keys.put(position, key);
    }
    if (rows.size() > limit) {
      end = rows.lastKey();
      remove(end);
    }
  }

  private void remove(String position) {
    account(position, rows.remove(position), -1);
    positions.remove(keys.remove(position));
  }

  private void account(String key, @Nullable R row, int sign) {
    if (row != null) {
      long bytes = sign * (ROW_BYTES + key.length() + selection.sizeOf(row));
      heapBytes += bytes;
      ViewMemory.SHARED.add(bytes);
    }
  }

  public List<R> rows() {
    return List.copyOf(rows.values());
  }

  /**
   * Returns the position at which a further scan must go on, or null if it has all rows. Rows that
   * were deleted later in the log can leave it with fewer than its limit.
   */
  public @Nullable String end() {
    return end;
  }

  /** Returns the offset of the last event that it has applied, or 0. */
  public long lastOffset() {
    return lastOffset;
  }

  @Override
  public void close() {
    ViewMemory.SHARED.add(-heapBytes);
    heapBytes = 0;
    rows.clear();
    positions.clear();
    keys.clear();
    end = null;
  }
}
