package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The streams of a topic: what each keeper holds of them, and how far they are stable.
 *
 * <p>The {@link TopicOrder} decides when an event is stable. Readers get only stable events, so
 * none acts on an event that others will never see.
 */
final class StreamIndex {

  /** The number of streams at which publishers cannot start more. Replication can exceed it. */
  static final int MAX_STREAMS = DurableMessage.MAX_STREAMS / 2;

  /** The size of the state beyond which removals are found again after a restart. */
  private static final long MAX_REMOVALS_BYTES = 32 << 20;

  /** What reading a record costs besides its bytes. */
  static final int READ_BYTES = 1 << 10;

  /** The changes that readers can see. */
  final ChangeLog<StreamId> readable = new ChangeLog<>();

  private final KeeperContext context;
  private final Supplier<@Nullable StreamIndex> sibling;
  private final NavigableMap<StreamId, KeptStream> streams = new TreeMap<>();
  private final Map<PeerId, Set<StreamId>> byAuthor = new LinkedHashMap<>();
  private final Map<PeerId, Bytes> stores = new HashMap<>();
  private final Set<KeptStream> unsynced = new LinkedHashSet<>();
  private final Set<KeptStream> unsaved = new LinkedHashSet<>();

  StreamIndex(KeeperContext context, Supplier<@Nullable StreamIndex> sibling) {
    this.sibling = sibling;
    this.context = context;
    stores.put(context.self, context.storeId);
  }

  /** Reads the streams of the store. It must be the first call. */
  void load(SavedState saved) {
    for (StreamState state : saved.streams) {
      KeptStream stream = getOrAdd(state.stream());
      stream.gone = state.gone();
      stream.stable = state.stable();
      stream.lastMs = state.lastMs();
      stream.duplicates = state.duplicates();
    }
    for (Removals part : saved.removals) {
      KeptStream stream = getOrAdd(part.stream());
      stream.removed.merge(part, stream.gone);
      // This announces it again, and deletes what a crash has left.
      stream.removed.changed().add(part.isSummary() ? RemovedEvents.SUMMARY : part.number());
      unsaved.add(stream);
    }
    context.store.streams().forEach(this::getOrAdd);
    streams.values().forEach(this::refresh);
  }

  /** Returns the streams of its dead letters, or if it has those, the streams of their topic. */
  @Nullable StreamIndex sibling() {
    return sibling.get();
  }

  TopicStore store() {
    return context.store;
  }

  @Nullable KeptStream get(StreamId id) {
    return streams.get(id);
  }

  KeptStream getOrAdd(StreamId id) {
    return streams.computeIfAbsent(
        id,
        same -> {
          byAuthor.computeIfAbsent(id.author(), author -> new HashSet<>()).add(id);
          return new KeptStream(id);
        });
  }

  Set<PeerId> authors() {
    return byAuthor.keySet();
  }

  Set<StreamId> streamsOf(PeerId author) {
    return byAuthor.getOrDefault(author, Collections.emptySet());
  }

  /** Returns how many events of a publisher the store holds. */
  long eventsOf(PeerId author) {

    return streamsOf(author).stream().mapToLong(id -> context.store.held(id).count()).sum();
  }

  Collection<KeptStream> all() {
    return streams.values();
  }

  /** Records that the store's part of a stream has changed. It is announced after the next sync. */
  void onStoreChanged(StreamId id) {
    unsynced.add(getOrAdd(id));
  }

  /** Counts the duplicates of a record that the store holds. */
  void count(KeptBatch record) {
    KeptStream stream = getOrAdd(record.stream());
    stream.duplicates = stream.duplicates.with(record);
    unsaved.add(stream);
  }

  /**
   * Counts the duplicates in stored records that an earlier release has written, or that a crash
   * has kept from being saved. It begins with the newest, where most subscriptions are.
   *
   * @return the part of the budget that is left, which is positive only if all are counted
   */
  long countStored(long budgetBytes) {
    long left = budgetBytes;
    for (KeptStream stream : newestFirst()) {
      for (long below = Long.MAX_VALUE; left > 0; ) {
        Ranges rest = context.store.held(stream.id).minus(stream.duplicates.counted());
        if (rest.isEmpty() || rest.highest() >= below) {
          break;
        }
        below = rest.highest();
        KeptBatch record = KeptBatch.read(context.store, stream.id, below);
        left -= READ_BYTES + (record == null ? 0 : record.size());
        if (record != null) {
          count(record);
        }
      }
    }
    return left;
  }

  /** Returns the streams of records, by descending terms. */
  List<KeptStream> newestFirst() {
    return streams.values().stream()
        .filter(stream -> LogStream.termOf(stream.id) > 0)
        .sorted(Comparator.comparingInt(stream -> -LogStream.termOf(stream.id)))
        .toList();
  }

  /** Returns the number of events that this keeper holds. */
  long held() {
    return streams.values().stream()
        .mapToLong(
            stream ->
                Math.max(
                    0,
                    stream.duplicates.eventsIn(stream.synced.minus(stream.gone))
                        - stream.removed.count()))
        .sum();
  }

  /** Returns the number of events that the topic has, whether or not this keeper holds them. */
  long retained() {
    return streams.values().stream().mapToLong(stream -> stream.retainedIn(0, stream.stable)).sum();
  }

  /**
   * Estimates the size that counts against the topic's limit. Trimmed events stay in the store
   * while an older one does, so their share is deducted.
   */
  long retainedBytes() {
    if (context.order.trimming().equals(Trimming.NONE)) {
      return context.store.bytes();
    }
    long stored =
        streams.values().stream()
            .mapToLong(stream -> stream.duplicates.eventsIn(stream.synced))
            .sum();
    return (long) ((double) context.store.bytes() * held() / Math.max(1, stored));
  }

  /** Announces what the store holds now. */
  void onSynced() {
    unsynced.forEach(this::refresh);
    unsynced.clear();
  }

  private void refresh(KeptStream stream) {
    Ranges before = stream.synced;
    stream.synced = withinLimit(stream, context.store.held(stream.id));
    stream.lastMs = Math.max(stream.lastMs, context.store.newestTimeOf(stream.id));
    context.changes.touch(new KeeperContext.StreamChange(stream.id));
    Ranges stable = Ranges.of(1, stream.stable);
    if (before.isEmpty() || !before.intersect(stable).equals(stream.synced.intersect(stable))) {
      readable.touch(stream.id);
    }
    concludeStable(stream);
  }

  /** Takes over what another keeper has announced about a stream. */
  void merge(PeerId keeper, StreamState state) {
    if (!streams.containsKey(state.stream())
        && (state.lastMs() < context.forgetBeforeMs()
            || streams.size() >= DurableMessage.MAX_STREAMS)) {
      return;
    }
    KeptStream stream = getOrAdd(state.stream());
    stream.copies.put(keeper, state.held());
    stream.lastMs = Math.max(stream.lastMs, state.lastMs());
    // A retired keeper is trusted with nothing but signed batches.
    if (context.manifest.isKeeper(keeper)) {
      stream.reported = Math.max(stream.reported, state.stable());
      markGone(stream, state.gone());
      markStable(stream, stableOf(stream, state.stable()));
    }
    concludeStable(stream);
  }

  /**
   * Discards the announcements of a keeper that has restarted, because its store may have been
   * replaced.
   */
  void onRestarted(PeerId keeper, Bytes store) {
    stores.put(keeper, store);
    streams.values().forEach(stream -> stream.copies.remove(keeper));
  }

  void markStable(KeptStream stream, long number) {
    if (number > stream.stable) {
      stream.stable = number;
      onChanged(stream);
    }
  }

  /** Raises the end of a stream in an ordered topic. */
  void extend(StreamId id, long last, long timeMs) {
    KeptStream stream = getOrAdd(id);
    stream.lastMs = Math.max(stream.lastMs, timeMs);
    markStable(stream, last);
    refresh(stream);
  }

  /** Takes over the end of a stream from the tables, and returns whether that has changed it. */
  boolean setEnd(StreamEnd end) {
    KeptStream known = streams.get(end.stream());
    if (known == null
        ? end.timeMs() < context.forgetBeforeMs()
        : known.stable == end.last() || (end.isOpen() && known.stable > end.last())) {
      return false;
    }
    KeptStream stream = getOrAdd(end.stream());
    stream.stable = end.last();
    onChanged(stream);
    extend(end.stream(), end.last(), end.timeMs());
    return true;
  }

  void markGone(KeptStream stream, Ranges events) {
    Ranges gone = stream.gone.union(events).limit(StreamState.MAX_INTERVALS);
    if (!gone.equals(stream.gone)) {
      Ranges added = stream.removed.count() == 0 ? Ranges.EMPTY : gone.minus(stream.gone);
      for (int i = 0; i < added.size(); i++) {
        stream.removed.onGone(added.first(i), added.last(i));
      }
      stream.gone = gone;
      onChanged(stream);
      concludeStable(stream);
    }
  }

  private void concludeStable(KeptStream stream) {
    markStable(stream, stableOf(stream, 0));
  }

  private long stableOf(KeptStream stream, long reported) {
    return context.order.isSealed()
        ? endOfReplicated(stream, Math.max(stream.stable, reported))
        : endInLog(stream, reported);
  }

  /**
   * Returns how far a stream of the log is stable, given the number that another keeper reports.
   * The tables forget a stream twice the topic's age after its last event, although its events may
   * still be needed. The other keepers then know where it has ended.
   */
  private long endInLog(KeptStream stream, long reported) {
    if (reported <= stream.stable) {
      return stream.stable;
    }
    TopicTables tables = context.group.tablesOf(context.topic);
    return tables != null
            && tables.endOf(stream.id) == null
            && stream.lastMs < context.manifest.forgetBeforeMs(context.group.logTimeMs())
        ? reported
        : stream.stable;
  }

  /**
   * Removes the numbers beyond the end of a stream, which the log can have closed before its last
   * batches.
   */
  Ranges withinLimit(KeptStream stream, Ranges events) {
    return context.order.isSealed() || events.highest() <= stream.stable
        ? events
        : events.intersect(Ranges.of(1, stream.stable));
  }

  private void onChanged(KeptStream stream) {
    unsaved.add(stream);
    readable.touch(stream.id);
    context.changes.touch(new KeeperContext.StreamChange(stream.id));
  }

  /** Returns the number up to which all events after a given one are gone or meet the rule. */
  private long endOfReplicated(KeptStream stream, long after) {
    long done = after;
    for (long end = replicatedUpTo(stream, done + 1);
        end > done;
        end = replicatedUpTo(stream, done + 1)) {
      done = end;
    }
    return done;
  }

  /**
   * Returns the end of a run of events that are gone or meet the rule, or the number before it if
   * there is none.
   */
  private long replicatedUpTo(KeptStream stream, long from) {
    if (stream.gone.contains(from)) {
      return stream.gone.runEnd(from);
    }
    Map<PeerId, Bytes> holders = new HashMap<>();
    long end = Long.MAX_VALUE;
    for (PeerId keeper : context.manifest.keepers().keySet()) {
      Ranges held = heldBy(keeper, stream);
      if (held.contains(from)) {
        holders.put(keeper, Objects.requireNonNull(stores.get(keeper)));
        end = Math.min(end, held.runEnd(from));
      }
    }
    return context.manifest.isMetBy(holders) ? end : from - 1;
  }

  /**
   * Returns the events of a stream that this keeper holds, and that do not meet the rule without
   * it.
   */
  Ranges underReplicated(KeptStream stream) {
    Ranges missing = Ranges.EMPTY;
    Ranges own = stream.synced.minus(stream.gone);
    for (int i = 0; i < own.size(); i++) {
      long done = endOfReplicated(stream, own.first(i) - 1);
      missing = missing.union(Ranges.of(done + 1, own.last(i)));
    }
    return missing;
  }

  private Ranges heldBy(PeerId keeper, KeptStream stream) {
    return keeper.equals(context.self)
        ? stream.synced
        : stream.copies.getOrDefault(keeper, Ranges.EMPTY);
  }

  /**
   * Returns where each stream ends without a gap, or null until all of some keepers hold all those
   * events.
   */
  @Nullable List<StreamEnd> commonEnds(Collection<PeerId> keepers) {
    List<StreamEnd> ends = new ArrayList<>();
    for (KeptStream stream : streams.values()) {
      List<Ranges> copies = keepers.stream().map(member -> heldBy(member, stream)).toList();
      Ranges known = copies.stream().reduce(stream.gone, Ranges::union);
      long last = known.runEnd(stream.stable + 1);
      Ranges needed = known.intersect(Ranges.of(1, last)).minus(stream.gone);
      if (!copies.stream().allMatch(held -> needed.minus(held).isEmpty())) {
        return null;
      }
      ends.add(new StreamEnd(stream.id, last, stream.lastMs, 0, Bytes.EMPTY));
    }
    return ends;
  }

  /** Returns the timestamp of the oldest stable event that is held after a position, or 0. */
  long oldestMsAfter(ToLongFunction<StreamId> position) {
    long oldestMs = Long.MAX_VALUE;
    for (KeptStream stream : streams.values()) {
      Ranges later =
          Ranges.of(
                  Math.max(position.applyAsLong(stream.id), stream.removed.settled) + 1,
                  stream.stable)
              .intersect(stream.synced)
              .minus(stream.gone);
      long first = later.isEmpty() ? 0 : stream.duplicates.all().firstEventFrom(later.first(0));
      long timeMs =
          later.isEmpty() || first > later.highest() ? -1 : context.store.timeOf(stream.id, first);
      oldestMs = timeMs < 0 ? oldestMs : Math.min(oldestMs, timeMs);
    }
    return oldestMs == Long.MAX_VALUE ? 0 : oldestMs;
  }

  /** Writes what a restart could not conclude from the store alone. */
  void save() {
    for (Iterator<KeptStream> pending = unsaved.iterator(); pending.hasNext(); pending.remove()) {
      KeptStream stream = pending.next();
      SavedState.putStream(context.store, stream.stateWith(Ranges.EMPTY, stream.duplicates));
      saveRemovals(stream);
    }
  }

  private void saveRemovals(KeptStream stream) {
    for (Iterator<Long> keys = stream.removed.changed().iterator(); keys.hasNext(); keys.remove()) {
      var change = new KeeperContext.RemovalChange(stream.id, keys.next());
      Removals part = stream.removals(change.part()).orElse(null);
      if (part == null) {
        context.changes.remove(change);
      } else {
        context.changes.touch(change);
      }
      if (part == null || context.store.stateBytes() < MAX_REMOVALS_BYTES) {
        SavedState.putRemovals(context.store, stream.id, change.part(), part);
      }
    }
  }

  /** Takes over what another keeper has trimmed. */
  void merge(Removals part) {
    KeptStream stream = streams.get(part.stream());
    if (stream != null) {
      stream.removed.merge(part, stream.gone);
      unsaved.add(stream);
    }
  }

  /** Lets removed events go, which no reader then counts as missed. */
  void release(KeptStream stream, Ranges events) {
    stream.removed.addUnneeded(events.minus(stream.gone));
    markGone(stream, events);
  }

  /** Removes a single event, which is no duplicate. */
  void remove(KeptStream stream, long number) {
    stream.removed.add(number);
    unsaved.add(stream);
  }

  /** Forgets the streams that have expired long ago. */
  void forgetOld() {
    for (KeptStream stream : List.copyOf(streams.values())) {
      if (stream.lastMs < context.forgetBeforeMs() && context.store.held(stream.id).isEmpty()) {
        stream.removed.clear();
        saveRemovals(stream);
        SavedState.removeStream(context.store, stream.id);
        streams.remove(stream.id);
        byAuthor.computeIfPresent(
            stream.id.author(),
            (author, ids) -> ids.remove(stream.id) && ids.isEmpty() ? null : ids);
        unsaved.remove(stream);
        unsynced.remove(stream);
        readable.remove(stream.id);
        context.changes.remove(new KeeperContext.StreamChange(stream.id));
      }
    }
  }
}
