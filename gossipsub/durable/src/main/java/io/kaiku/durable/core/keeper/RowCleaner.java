package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.RowIndex;
import io.kaiku.durable.core.order.RowTable;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.RowCopies;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;

/**
 * Chooses the rows of a table that its leader repeats at the end of the log: the oldest ones, so
 * that the events before them can be deleted, and as tombstones those that have expired.
 *
 * <p>An old tombstone is repeated a last time, and then forgotten. In a replicated table, that
 * waits until every site has it, and this site has all that they wrote before. No lower version of
 * its key can arrive afterwards.
 */
public final class RowCleaner {

  /**
   * Cleaning begins when the log from the oldest row on is this many times the size of the rows.
   */
  private static final double START_RATIO = 1.75;

  private static final double END_RATIO = 1.5;

  /** A small table is not worth cleaning before it has this much more, or this many tombstones. */
  private static final long SLACK_BYTES = 256 << 10;

  private static final int SLACK_TOMBSTONES = 4_096;

  /**
   * The tombstones that stay, from which a NATS watcher learns what was deleted while it was away.
   */
  private static final long KEPT_TOMBSTONE_BYTES = 64 << 10;

  /** The most of the log that one plan covers. */
  private static final long PLAN_BYTES = 32 << 20;

  /** The most that one step reads, and the most that it repeats, for each of the two plans. */
  private static final long STEP_READ_BYTES = 8 << 20;

  private static final long STEP_COPY_BYTES = 2 << 20;

  /** Upper estimates of what a row and an author add to the directory of a batch. */
  private static final int ROW_BYTES = 24;

  private static final int AUTHOR_BYTES = 128;

  /** How long it waits after a record was missing, or not yet at all sites. */
  private static final long RETRY_MS = 2_000;

  private final KeeperContext context;
  private final RowServer server;
  private final Plan expiring = new Plan();
  private final Plan cleaning = new Plan();

  private static final class Plan {
    long[] offsets = new long[0];
    int next;
    long dueMs = Long.MIN_VALUE;

    boolean isDue(long nowMs) {
      return next == offsets.length && nowMs >= dueMs;
    }

    void set(long[] ascending, long nextDueMs) {
      offsets = ascending;
      next = 0;
      dueMs = nextDueMs;
    }
  }

  /** Divides rows into batches. */
  private static final class Output {
    final List<RowCopies> batches = new ArrayList<>();
    final Set<PeerId> authors = new HashSet<>();
    long batchBytes;
    long bytes;

    void add(TableRow row, boolean isForgotten) {
      int size = row.entry().encodedSize() + ROW_BYTES;
      if (batches.isEmpty()
          || batches.getLast().rows().size() == RowCopies.MAX_ROWS
          || batchBytes + size + (long) AUTHOR_BYTES * authors.size() > Batch.MAX_BYTES) {
        batches.add(new RowCopies(new ArrayList<>(), new BitSet(), Ranges.EMPTY));
        authors.clear();
        batchBytes = AUTHOR_BYTES;
      }
      RowCopies batch = batches.getLast();
      batch.forgotten().set(batch.rows().size(), isForgotten);
      batch.rows().add(row);
      authors.add(row.author());
      batchBytes += size;
      bytes += size;
    }
  }

  RowCleaner(KeeperContext context, RowServer server) {
    this.context = context;
    this.server = server;
  }

  /** Returns whether the next step continues the previous one. */
  public boolean isBusy() {
    return expiring.next < expiring.offsets.length || cleaning.next < cleaning.offsets.length;
  }

  /** Returns the next batches. Those of the previous step must have been applied or lost. */
  public List<RowCopies> step(long ageMs) {
    TopicTables tables = server.tables();
    if (tables == null) {
      return List.of();
    }
    RowTable rows = RowServer.rowsOf(tables);
    RowIndex.Oldest oldest = server.oldest(tables);
    long expiryMs = Objects.requireNonNull(tables.entry().spec().table()).expiryMs();
    long expiredMs = expiryMs == 0 ? Long.MIN_VALUE : ageMs - expiryMs;
    if (expiring.isDue(context.nowMs) && oldest.ageMs() < expiredMs) {
      expiring.set(
          rows.index().offsetsBefore(new RowIndex.Oldest(0, 0, expiredMs)),
          context.nowMs + RowServer.pauseMsFor(rows));
    }
    if (cleaning.isDue(context.nowMs) && oldest.offset() <= tables.lastOffset(0)) {
      planCleaning(rows, oldest, tables.entry().site());
    }
    List<RowCopies> batches = new ArrayList<>();
    if (isBusy()) {
      batches.addAll(advance(expiring, tables, expiredMs));
      batches.addAll(advance(cleaning, tables, expiredMs));
    }
    return batches;
  }

  /** A view cannot pass events that were given up, so all rows before them are repeated too. */
  private void planCleaning(RowTable rows, RowIndex.Oldest oldest, TopicSite site) {
    RowIndex index = rows.index();
    long end = rows.writtenBytes();
    long position = 0;
    // Each site gets the copies of all others. If all began at one size, they would never get below
    // it.
    int earlierSites = Math.max(0, site.all().indexOf(site.name()));
    if (index.size() - index.keys() > Math.max(SLACK_TOMBSTONES, index.keys() / 4)) {
      position = end;
    } else if (end - oldest.position()
        > (START_RATIO + earlierSites) * index.liveBytes() + SLACK_BYTES) {
      position = end - (long) ((END_RATIO + earlierSites) * index.liveBytes());
    }
    long lostOffset = server.gone().highest();
    if (position > 0 || oldest.offset() <= lostOffset) {
      long limit = Math.min(position, index.oldest().position() + PLAN_BYTES);
      long[] offsets =
          index.offsetsBefore(new RowIndex.Oldest(lostOffset + 1, limit, Long.MIN_VALUE));
      cleaning.set(offsets, context.nowMs + (limit < position ? 0 : RowServer.pauseMsFor(rows)));
    }
  }

  private List<RowCopies> advance(Plan plan, TopicTables tables, long expiredMs) {
    var output = new Output();
    Ranges gone = server.gone();
    boolean hasLost = false;
    long tombstoneBytes = RowServer.rowsOf(tables).index().tombstoneBytes();
    long readBytes = 0;
    while (plan.next < plan.offsets.length
        && readBytes < STEP_READ_BYTES
        && output.bytes < STEP_COPY_BYTES) {
      long offset = plan.offsets[plan.next];
      if (gone.contains(offset)) {
        hasLost = true;
        plan.next++;
        continue;
      }
      KeptBatch record = server.recordAt(offset, tables);
      if (record == null || (plan.equals(cleaning) && !isSettled(record, tables))) {
        plan.set(new long[0], context.nowMs + RETRY_MS);
        break;
      }
      readBytes += StreamIndex.READ_BYTES + record.size();
      IntFunction<TableRow> reader = TableRow.readerOf(record);
      for (; plan.next < plan.offsets.length; plan.next++) {
        int at = RowServer.indexOf(plan.offsets[plan.next], record);
        if (at >= record.count()) {
          break;
        }
        // The plan can be older than a restore or a change of the leader.
        TableRow row = record.setsRow(at) ? reader.apply(at) : null;
        RowIndex.Row current =
            row == null
                ? null
                : RowServer.rowsOf(tables).index().get(RowIndex.hashOf(row.attributes().key()));
        if (row == null || current == null || current.offset() != plan.offsets[plan.next]) {
          continue;
        }
        if (!current.isTombstone() && current.ageMs() < expiredMs) {
          output.add(row.asTombstone(), false);
        } else if (plan.equals(cleaning)) {
          boolean isForgotten = current.isTombstone() && tombstoneBytes > KEPT_TOMBSTONE_BYTES;
          tombstoneBytes -= isForgotten ? current.bytes() : 0;
          output.add(row, isForgotten);
        }
      }
    }
    if (hasLost) {
      output.batches.add(
          new RowCopies(List.of(), new BitSet(), gone.limit(StreamState.MAX_INTERVALS)));
    }
    return output.batches;
  }

  /** Returns whether all sites have a record, and this site has all that they had by then. */
  private static boolean isSettled(KeptBatch record, TopicTables tables) {
    TopicSite home = tables.entry().site();
    OriginEnd end = OriginPlace.of(record, home.name()).endAfter(record.count());
    return home.others().stream()
        .map(tables.origins()::confirmedBy)
        .allMatch(
            confirmed ->
                confirmed.has(end)
                    && confirmed.ends().stream().allMatch(tables.origins().held()::has));
  }
}
