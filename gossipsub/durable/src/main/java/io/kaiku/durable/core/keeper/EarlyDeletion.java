package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.RowTable;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * Deletes the events that are gone before their time, because they were purged, trimmed or cleaned.
 * The horizon stays, because older events may remain, and a later one can have the same timestamp.
 */
final class EarlyDeletion {
  /**
   * A deletion costs a sync, and a lone keeper a checkpoint. A trimmed topic therefore waits this
   * long for the next, unless about {@link #URGENT_BYTES} can be freed.
   */
  private static final long PAUSE_MS = 60_000;

  private static final long URGENT_BYTES = 128 << 20;
  private static final long MIN_TABLE_BYTES = 8 << 20;

  private final KeeperContext context;
  private final StreamIndex streams;

  /** The events that it is deleting, and the time of the newest. */
  private Map<StreamId, Ranges> deleting = Collections.emptyMap();

  private long newestMs;

  /** The events that the last deletion has left, because they share a file with others. */
  private Map<StreamId, Ranges> left = Collections.emptyMap();

  private long leftEvents;
  private long pausedUntilMs = Long.MIN_VALUE;

  EarlyDeletion(KeeperContext context, StreamIndex streams) {
    this.context = context;
    this.streams = streams;
  }

  void run() {
    if (deleting.isEmpty()) {
      begin();
    }
    if (deleting.isEmpty() || context.group.deletableBeforeMs(newestMs + 1) <= newestMs) {
      return;
    }
    // The numbers must be durable before their batches are deleted.
    streams.save();
    context.store.sync();
    long before = context.store.bytes();
    context.store.drop(deleting);
    deleting.keySet().forEach(streams::onStoreChanged);
    if (context.store.bytes() >= before) {
      left = heldOf(deleting);
      leftEvents = countOf(left);
      deleting = Collections.emptyMap();
      pausedUntilMs = context.nowMs + PAUSE_MS;
    }
  }

  private void begin() {
    TopicSpec.Options options = context.group.optionsOf(context.topic);
    boolean isTrimmed =
        !options.trimming().equals(Trimming.NONE) || context.manifest.table() != null;
    Map<StreamId, Ranges> gone = new TreeMap<>();
    long stored = 0;
    for (KeptStream stream : streams.all()) {
      stored += stream.synced.count();
      if (isTrimmed || options.purged() > 0 || !stream.removed.unneeded().isEmpty()) {
        gone.put(stream.id, stream.gone);
      }
    }
    Map<StreamId, Ranges> held = heldOf(gone);
    double bytes =
        (double) context.store.bytes() * (countOf(held) - leftEvents) / Math.max(1, stored);
    if (!held.equals(left)
        && (!isTrimmed || context.nowMs >= pausedUntilMs || bytes >= urgentBytes())) {
      deleting = held;
      newestMs = 0;
      held.forEach(
          (id, events) ->
              newestMs = Math.max(newestMs, context.store.timeOf(id, events.highest())));
    }
  }

  /** The disk of a table must stay in proportion to its rows. */
  private long urgentBytes() {
    TopicTables tables = context.group.tablesOf(context.topic);
    RowTable rows = tables == null ? null : tables.rows();
    return rows == null ? URGENT_BYTES : Math.max(MIN_TABLE_BYTES, RowServer.deletionUnitOf(rows));
  }

  private Map<StreamId, Ranges> heldOf(Map<StreamId, Ranges> events) {
    Map<StreamId, Ranges> held = new TreeMap<>(events);
    held.replaceAll((id, some) -> some.intersect(context.store.held(id)));
    held.values().removeIf(Ranges::isEmpty);
    return held;
  }

  private static long countOf(Map<StreamId, Ranges> events) {
    return events.values().stream().mapToLong(Ranges::count).sum();
  }
}
