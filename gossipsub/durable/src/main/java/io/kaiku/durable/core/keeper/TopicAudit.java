package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DuplicateIndex;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Compares the batches of a stored topic with what its keeper has recorded about them. */
public final class TopicAudit {
  private final String name;
  private final TopicStore store;
  private final SavedState saved;

  /** The events that the store listed when it was opened. */
  private final SortedMap<StreamId, Ranges> listed = new TreeMap<>();

  private final SortedMap<StreamId, DuplicateIndex> duplicates = new TreeMap<>();

  /**
   * What a store holds of a topic.
   *
   * @param events excludes the duplicates that the keeper has counted
   * @param behind the number of acknowledged events that this keeper lacks, of several keepers
   * @param damaged the events of each stream that are damaged or missing. They are empty if the
   *     damage hides which events it has affected.
   */
  public record Result(
      String name,
      boolean isOrdered,
      long events,
      long bytes,
      int streams,
      int subscriptions,
      long behind,
      SortedMap<StreamId, Ranges> damaged) {}

  /** The next event of a stream. */
  private record Cursor(StreamId stream, long number, long timeMs) {}

  /**
   * Reads the state of a topic.
   *
   * @throws StoreException.Failed if the topic is an incomplete copy
   */
  public TopicAudit(String name, TopicStore store) {
    this.name = name;
    this.store = store;
    this.saved = new SavedState(name, store);
    store.streams().forEach(stream -> listed.put(stream, store.held(stream)));
    saved.streams.forEach(state -> duplicates.put(state.stream(), state.duplicates()));
  }

  /** Sets or clears the flag that makes keepers and audits refuse a topic, and syncs. */
  public static void markIncomplete(TopicStore store, boolean incomplete) {
    SavedState.putIncomplete(store, incomplete);
    store.sync();
  }

  /**
   * Reads all batches in the order of their timestamps, which is about their order on disk, and the
   * order in which a copy can expire them. The store forgets those that are damaged.
   *
   * @return the events that were intact
   */
  public static SortedMap<StreamId, Ranges> readAll(TopicStore store, Consumer<StoredBatch> sink) {
    SortedMap<StreamId, Ranges> intact = new TreeMap<>();
    var cursors = new PriorityQueue<>(Comparator.comparingLong(Cursor::timeMs));
    store.streams().forEach(stream -> addCursor(store, stream, 0, cursors));
    for (Cursor next = cursors.poll(); next != null; next = cursors.poll()) {
      StoredBatch batch = store.read(next.stream, next.number);
      if (batch != null) {
        sink.accept(batch);
        intact.merge(next.stream, Ranges.of(batch.first(), batch.last()), Ranges::union);
      }
      addCursor(store, next.stream, batch == null ? next.number : batch.last(), cursors);
    }
    return intact;
  }

  private static void addCursor(
      TopicStore store, StreamId stream, long after, PriorityQueue<Cursor> cursors) {
    Ranges rest = store.held(stream).minus(Ranges.of(1, after));
    if (!rest.isEmpty()) {
      cursors.add(new Cursor(stream, rest.first(0), store.timeOf(stream, rest.first(0))));
    }
  }

  /**
   * Returns the result, which includes the damage that {@link #readAll} has found since this audit
   * was created.
   *
   * @param beingWritten whether a damaged record that hides no known event may be a write in
   *     progress
   * @param isMember whether the keeper is a member of a group, which has other copies
   * @param checkpoint the store's tables, which say where the closed streams end
   */
  public Result result(boolean beingWritten, boolean isMember, @Nullable Sequencer checkpoint) {
    SortedMap<StreamId, Ranges> damaged = new TreeMap<>();
    List<StreamId> suspect = store.takeDamaged();
    if (!beingWritten) {
      suspect.forEach(stream -> damaged.put(stream, Ranges.EMPTY));
    }
    SortedMap<StreamId, Ranges> stable = new TreeMap<>();
    SortedMap<StreamId, Ranges> gone = new TreeMap<>();
    for (StreamState state : saved.streams) {
      stable.put(state.stream(), Ranges.of(1, state.stable()));
      gone.put(state.stream(), state.gone());
    }
    var streams = new TreeSet<>(listed.keySet());
    streams.addAll(stable.keySet());
    boolean isOrdered = saved.entry != null && saved.entry.isOrdered();
    TopicTables tables = checkpoint == null ? null : checkpoint.tablesOf(name);
    boolean isOnlyKeeper =
        isOrdered ? !isMember : saved.manifest == null || saved.manifest.keepers().size() == 1;
    long events = 0;
    long behind = 0;
    for (StreamId stream : streams) {
      Ranges unneeded = gone.getOrDefault(stream, Ranges.EMPTY).union(beyondEnd(stream, tables));
      Ranges held = store.held(stream);
      Ranges lacking = stable.getOrDefault(stream, Ranges.EMPTY).minus(unneeded).minus(held);
      Ranges lost = listed.getOrDefault(stream, Ranges.EMPTY).minus(unneeded).minus(held);
      if (isOnlyKeeper || damaged.containsKey(stream)) {
        lost = lost.union(lacking);
      } else if (suspect.contains(stream)) {
        // A write in progress can hide only the end of a stream.
        lost = lost.union(lacking.intersect(Ranges.of(1, held.highest())));
      }
      if (!lost.isEmpty()) {
        damaged.put(stream, lost);
      }
      events +=
          duplicates.getOrDefault(stream, DuplicateIndex.EMPTY).eventsIn(held.minus(unneeded));
      behind += lacking.minus(lost).count();
    }
    int subscriptions =
        (int) saved.definitions.stream().filter(definition -> !definition.deleted()).count();
    return new Result(
        name, isOrdered, events, store.bytes(), streams.size(), subscriptions, behind, damaged);
  }

  /** Returns the stored events after the end of a closed stream, which were never acknowledged. */
  private Ranges beyondEnd(StreamId stream, @Nullable TopicTables tables) {
    StreamEnd end = tables == null ? null : tables.endOf(stream);
    return end == null || end.isOpen()
        ? Ranges.EMPTY
        : listed.getOrDefault(stream, Ranges.EMPTY).minus(Ranges.of(1, end.last()));
  }
}
