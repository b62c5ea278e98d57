package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.RowIndex;
import io.kaiku.durable.core.order.RowTable;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.store.Ranges;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads the rows of a table from the store, and lets the events before its oldest row go. */
final class RowServer {

  /** A scan of the index waits a millisecond for each so many rows. */
  private static final int ROWS_PER_MS = 1_000;

  /** The share of a table's size that the store deletes at a time. */
  private static final int DELETION_UNITS = 12;

  private static final long MIN_DELETION_BYTES = 1 << 20;

  /** A smaller log keeps its earlier changes, for replays and new subscriptions. */
  private static final long MIN_LOG_BYTES = 256 << 10;

  /**
   * Replaced events stay for this time and up to this size, for the views that have yet to read
   * them.
   */
  private static final long GRACE_MS = 5_000;

  private static final long GRACE_BYTES = 32 << 20;

  private final KeeperContext context;
  private final StreamIndex streams;

  private RowIndex.Oldest oldest = new RowIndex.Oldest(0, 0, 0);
  private @Nullable RowTable scanned;
  private long scannedOffset;
  private long scannedMs;

  /** The recent places of the oldest row, of which the first has had its grace. */
  private final Deque<Passed> passed = new ArrayDeque<>();

  private record Passed(RowIndex.Oldest oldest, long sinceMs) {}

  RowServer(KeeperContext context, StreamIndex streams) {
    this.context = context;
    this.streams = streams;
  }

  /** Returns the tables of this topic if they are known and have rows, and otherwise null. */
  @Nullable TopicTables tables() {
    TopicTables tables = context.group.tablesOf(context.topic);
    return tables != null
            && tables.rows() != null
            && tables.entry().id() == context.manifest.topicId()
        ? tables
        : null;
  }

  static RowTable rowsOf(TopicTables tables) {
    return Objects.requireNonNull(tables.rows());
  }

  static long deletionUnitOf(RowTable rows) {
    return Math.max(MIN_DELETION_BYTES, rows.index().liveBytes() / DELETION_UNITS);
  }

  static long pauseMsFor(RowTable rows) {
    return rows.index().size() / ROWS_PER_MS;
  }

  /**
   * Returns the result of a recent scan. The records of a lone keeper can wait for space, and the
   * rows that they replace count until they are stable.
   */
  RowIndex.Oldest oldest(TopicTables tables) {
    RowTable rows = rowsOf(tables);
    long last = tables.lastOffset(0);
    if ((!rows.equals(scanned)
            || (last != scannedOffset && context.nowMs - scannedMs >= pauseMsFor(rows)))
        && (last == 0 || isStable(tables.eventAt(last)))) {
      RowIndex.Oldest found = rows.index().oldest();
      oldest =
          new RowIndex.Oldest(
              Math.min(found.offset(), last + 1),
              Math.min(found.position(), rows.writtenBytes()),
              found.ageMs());
      if (!rows.equals(scanned)) {
        passed.clear();
      }
      scanned = rows;
      scannedOffset = last;
      scannedMs = context.nowMs;
    }
    return oldest;
  }

  private boolean isStable(@Nullable EventRef event) {
    KeptStream stream = event == null ? null : streams.get(event.stream());
    return event != null && stream != null && stream.stable >= event.number();
  }

  /** Returns the offsets of the events that are deleted or were given up. */
  Ranges gone() {
    Ranges offsets = Ranges.EMPTY;
    for (KeptStream stream : streams.all()) {
      long base = LogStream.offsetOf(stream.id, 0);
      Ranges gone = stream.gone.intersect(Ranges.of(1, stream.stable));
      for (int i = 0; i < gone.size(); i++) {
        offsets = offsets.union(Ranges.of(base + gone.first(i), base + gone.last(i)));
      }
    }
    return offsets;
  }

  /** Returns the record with an offset, or null if the store lacks it. */
  @Nullable KeptBatch recordAt(long offset, TopicTables tables) {
    EventRef event = tables.eventAt(offset);
    return event == null ? null : KeptBatch.read(context.store, event.stream(), event.number());
  }

  static int indexOf(long offset, KeptBatch record) {
    return (int)
        Math.min(Integer.MAX_VALUE, offset - LogStream.offsetOf(record.stream(), record.first()));
  }

  /** Responds to a request, which in a group has waited for a barrier. */
  DurableMessage respondTo(DurableMessage.GetRow request) {
    if (context.manifest.table() == null) {
      return refuse(request, Refusal.NO_TABLE);
    }
    TopicTables tables = tables();
    Refusal refusal = tables == null ? Refusal.NO_LEADER : refusalOf(request, tables);
    if (tables == null || refusal != null) {
      return refuse(request, Objects.requireNonNull(refusal));
    }
    RowIndex index = rowsOf(tables).index();
    RowIndex.Row row = index.get(RowIndex.hashOf(request.key()));
    if (row != null && !isStable(tables.eventAt(row.offset()))) {
      return refuse(request, Refusal.DISK_FULL);
    }
    Ranges gone = gone();
    TableRow found = null;
    if (row != null && !row.isTombstone() && !gone.contains(row.offset())) {
      KeptBatch record = recordAt(row.offset(), tables);
      if (record == null) {
        return refuse(request, Refusal.ROW_MISSING);
      }
      found = TableRow.readerOf(record).apply(indexOf(row.offset(), record));
    }
    // Only a view needs the oldest row, so the reading of a key causes no scan.
    long first =
        request.key().isEmpty() ? Math.max(oldest(tables).offset(), gone.runEnd(1) + 1) : 0;
    var extent =
        new DurableMessage.TableExtent(
            tables.entry().id(),
            first,
            stableEnd(),
            index.keys(),
            index.liveBytes(),
            context.group.agreedClockMs(),
            context.manifest.siteName());
    return new DurableMessage.FoundRow(request.client(), request.request(), extent, found);
  }

  private @Nullable EventRef stableEnd() {
    for (KeptStream stream : streams.newestFirst()) {
      if (stream.stable > 0) {
        return new EventRef(stream.id, stream.stable);
      }
    }
    return null;
  }

  private static @Nullable Refusal refusalOf(DurableMessage.GetRow request, TopicTables tables) {
    TopicSite site = tables.entry().site();
    EventVersion after = request.after();
    if (site.refusal() != null || after == null) {
      return site.refusal();
    }
    return Objects.requireNonNull(tables.entry().spec().table()).isWrittenIn(site)
            || tables.origins().held().lastOf(after.origin()) >= after.number()
        ? null
        : Refusal.NOT_IMPORTED;
  }

  private static DurableMessage refuse(DurableMessage.GetRow request, Refusal refusal) {
    return new DurableMessage.Refused(request.client(), request.request(), refusal);
  }

  /**
   * Marks the events before the oldest row as gone, as far as nothing holds them. It asks for the
   * holds of the sites itself, because a new site must not find less than its first pull has.
   */
  void release(Holds holds) {
    TopicTables tables = tables();
    if (tables == null) {
      return;
    }
    context.store.limitDeletionUnit(deletionUnitOf(rowsOf(tables)));
    long last = afterGrace(oldest(tables)) - 1;
    if (gone().runEnd(1) >= last || streams.retainedBytes() < MIN_LOG_BYTES) {
      return;
    }
    long neededMs =
        holds.holdsOfSites().stream()
            .mapToLong(hold -> hold.isKnown() ? hold.sinceMs() : 0)
            .reduce(holds.neededFromMs(), Math::min);
    // What is gone must be a prefix of the log, even if a clock was set back.
    for (KeptStream stream : streams.newestFirst().reversed()) {
      long end =
          Math.min(
              stream.lastBefore(neededMs, context.store), last - LogStream.offsetOf(stream.id, 0));
      streams.markGone(stream, Ranges.of(1, end));
      if (end < stream.stable) {
        return;
      }
    }
  }

  /** Returns the offset of the oldest row as it was a grace ago, or 0. */
  private long afterGrace(RowIndex.Oldest present) {
    if (passed.isEmpty() || passed.getLast().oldest.offset() != present.offset()) {
      passed.add(new Passed(present, context.nowMs));
    }
    Passed due = null;
    while (!passed.isEmpty()
        && (context.nowMs - passed.getFirst().sinceMs >= GRACE_MS
            || present.position() - passed.getFirst().oldest.position() >= GRACE_BYTES)) {
      due = passed.remove();
    }
    if (due == null) {
      return 0;
    }
    passed.addFirst(due);
    return Math.min(due.oldest.offset(), present.offset());
  }
}
