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
import java.util.List;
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

  private final String table;
  private final Selection<R> selection;
  private final int limit;
  private final NavigableMap<String, R> rows = new TreeMap<>();

  /** The lowest key that was left out for the limit, or null. */
  private @Nullable String end;

  private long lastOffset;
  private long heapBytes;

  /** Chooses rows. */
  public interface Selection<R> {
    /** Returns what to keep of a write, which can be a tombstone, or null for nothing. */
    @Nullable R select(TableRow write, String key);

    long sizeOf(R kept);
  }

  private TableScan(String table, Selection<R> selection, int limit) {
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
    var scan = new TableScan<>(table, selection, limit);
    boolean isDone = false;
    try (TableFeed feed = client.follow(table)) {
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
    if (end != null && key.compareTo(end) >= 0) {
      return;
    }
    R kept = selection.select(write, key);
    account(key, kept, 1);
    account(key, kept == null ? rows.remove(key) : rows.put(key, kept), -1);
    if (rows.size() > limit) {
      end = rows.lastKey();
      account(end, rows.remove(end), -1);
    }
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
   * Returns the key at which a further scan must go on, or null if it has all rows. Rows that were
   * deleted later in the log can leave it with fewer than its limit.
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
    end = null;
  }
}
