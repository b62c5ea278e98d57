package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DuplicateIndex;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.BitSet;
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
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The streams of a topic: what each keeper holds of them, and how far they are stable.
 *
 * <p>The topic's {@link Order} decides when an event is stable. Readers get only stable events, so
 * none acts on an event that others will never see.
 */
final class StreamIndex {

  /** The number of streams at which publishers cannot start more. Replication can exceed it. */
  static final int MAX_STREAMS = DurableMessage.MAX_STREAMS / 2;

  /** Release 1.2 rejects a report with more than 4 KiB of fields that it does not know. */
  private static final int MAX_REPORTED_RUNS = 160;

  /** The size of the state beyond which removals are found again after a restart. */
  private static final long MAX_REMOVALS_BYTES = 32 << 20;

  /** What reading a record costs besides its bytes. */
  static final int READ_BYTES = 1 << 10;

  /** The changes that readers can see. */
  final ChangeLog<StreamId> readable = new ChangeLog<>();

  private final KeeperContext context;
  private final NavigableMap<StreamId, KeptStream> streams = new TreeMap<>();
  private final Map<PeerId, Set<StreamId>> byAuthor = new LinkedHashMap<>();
  private final Map<PeerId, Bytes> stores = new HashMap<>();
  private final Set<KeptStream> unsynced = new LinkedHashSet<>();
  private final Set<KeptStream> unsaved = new LinkedHashSet<>();

  static final class KeptStream {
    final StreamId id;

    /** What the other keepers have announced. */
    final Map<PeerId, Ranges> copies = new LinkedHashMap<>();

    Ranges synced = Ranges.EMPTY;
    Ranges gone = Ranges.EMPTY;
    long stable;
    long lastMs;
    DuplicateIndex duplicates = DuplicateIndex.EMPTY;
    final RemovedEvents removed = new RemovedEvents();

    /**
     * The highest number that another keeper has reported as stable. A log may not have delivered
     * it yet.
     */
    long reported;

    KeptStream(StreamId id) {
      this.id = id;
    }

    /** Returns the stable events that this keeper has yet to sync or to copy. */
    Ranges lacking() {
      return Ranges.of(1, Math.max(stable, reported)).minus(gone).minus(synced);
    }

    /** Returns what another keeper needs to know. */
    StreamState state() {
      return stateWith(synced, DuplicateIndex.EMPTY);
    }

    StreamState readableState() {
      return stateWith(
          synced.intersect(Ranges.of(1, stable)),
          DuplicateIndex.of(
              removed
                  .unmissed(duplicates.all().upTo(gone.highest()))
                  .limit(StreamState.MAX_INTERVALS)));
    }

    /** Returns a bit for each event of a stored batch that is trimmed, or nothing if none is. */
    Bytes trimmedIn(StoredBatch batch) {
      if (removed.count() == 0 && gone.runEnd(1) == gone.highest()) {
        return Bytes.EMPTY;
      }
      BitSet bits = removed.bitsOf(batch.first(), batch.last());
      Ranges within = gone.intersect(Ranges.of(batch.first(), batch.last()));
      for (int i = 0; i < within.size(); i++) {
        bits.set(
            (int) (within.first(i) - batch.first()), (int) (within.last(i) - batch.first() + 1));
      }
      return Bytes.wrap(bits.toByteArray());
    }

    /** Returns the lowest number from a given one on that may belong to a retained event. */
    long nextRetained(long from) {
      long number = from;
      for (long before = 0; number != before; ) {
        before = number;
        number = duplicates.all().firstEventFrom(removed.nextAbsent(gone.runEnd(number) + 1));
      }
      return number;
    }

    Optional<Removals> removals(long key) {
      return removed.part(id, key);
    }

    /** Returns how many events after a number, and up to another, are neither gone nor removed. */
    long retainedIn(long after, long last) {
      long removedEvents = last < stable ? removed.countUpTo(last) : removed.count();
      return Math.max(
          0,
          duplicates.eventsIn(Ranges.of(after + 1, last).minus(gone))
              - removedEvents
              + removed.countUpTo(after));
    }

    /**
     * Returns the last stable event that is gone or older than a time. An event that this keeper
     * lacks counts as newer, so that nothing is skipped.
     */
    long lastBefore(long timeMs, TopicStore store) {
      long low = Math.min(gone.runEnd(1), stable);
      long high = timeMs == 0 ? low : stable;
      while (low < high) {
        long middle = low + (high - low + 1) / 2;
        // Events that are gone are no newer than the one that follows them.
        long found =
            store.timeOf(
                id,
                gone.contains(middle) && gone.runEnd(middle) < stable
                    ? gone.runEnd(middle) + 1
                    : middle);
        if (found >= 0 && found < timeMs) {
          low = middle;
        } else {
          high = middle - 1;
        }
      }
      return low;
    }

    /** Returns the number of stable events that a position has not finished. */
    long lagOf(BucketOffsets position) {
      return position.lag(stable, duplicates.all());
    }

    private StreamState stateWith(Ranges held, DuplicateIndex known) {
      return new StreamState(
          id,
          held.minus(gone).limit(StreamState.MAX_INTERVALS),
          gone.limit(StreamState.MAX_INTERVALS),
          stable,
          lastMs,
          known);
    }
  }

  StreamIndex(KeeperContext context) {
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

  /** Returns the usage of the publisher that is nearest to a limit. */
  Limit.Usage highestUsage(Limit limit, ToLongFunction<PeerId> used, long max) {
    return context.order.authors().stream()
        .map(author -> Map.entry(author, used.applyAsLong(author)))
        .max(Map.Entry.comparingByValue())
        .map(most -> new Limit.Usage(limit, most.getValue(), max, most.getKey().toString()))
        .orElse(new Limit.Usage(limit, 0, max));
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

  /** Returns the highest offset up to a given one that no duplicate has taken up. */
  long lastEventUpTo(long offset) {
    long last = offset;
    for (KeptStream stream : newestFirst()) {
      long base = LogStream.offsetOf(stream.id, 0);
      last = last > base ? base + stream.duplicates.all().lastEventUpTo(last - base) : last;
    }
    return last;
  }

  /** Returns which offsets are events. A postbox has no single sequence of offsets. */
  Wire.OffsetReport offsets() {
    var report = Wire.OffsetReport.newBuilder().setComplete(true);
    Duplicates all = Duplicates.NONE;
    for (KeptStream stream : newestFirst()) {
      long base = LogStream.offsetOf(stream.id, 0);
      Ranges retained = Ranges.of(stream.removed.settled + 1, stream.stable).minus(stream.gone);
      if (!retained.isEmpty()) {
        Duplicates own = stream.duplicates.all().upTo(stream.stable);
        long first = own.firstEventFrom(retained.first(0));
        all = all.plus(own.shiftedBy(base));
        report.setFirst(first <= stream.stable ? base + first : report.getFirst());
        report.setComplete(
            report.getComplete()
                && retained.size() == 1
                && stream.removed.count() == stream.removed.countUpTo(first)
                && retained.highest() == stream.stable
                && retained.minus(stream.duplicates.counted()).isEmpty());
      }
    }
    if (!context.order.trimming().equals(Trimming.NONE)) {
      report.setRetainedBytes(retainedBytes());
    }
    return report.addAllDuplicates(all.limit(MAX_REPORTED_RUNS).toWire()).build();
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
      markStable(stream, context.order.stableOf(stream, state.stable()));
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
    markStable(stream, context.order.stableOf(stream, 0));
  }

  /** Removes the numbers beyond {@link Order#limitOf}. */
  Ranges withinLimit(KeptStream stream, Ranges events) {
    long limit = context.order.limitOf(stream);
    return events.highest() <= limit ? events : events.intersect(Ranges.of(1, limit));
  }

  private void onChanged(KeptStream stream) {
    unsaved.add(stream);
    readable.touch(stream.id);
    context.changes.touch(new KeeperContext.StreamChange(stream.id));
  }

  /**
   * Returns the end of a run of events that are gone or meet the rule, or the number before it if
   * there is none.
   */
  long replicatedUpTo(KeptStream stream, long from) {
    if (stream.gone.contains(from)) {
      return stream.gone.runEnd(from);
    }
    Map<PeerId, Bytes> holders = new HashMap<>();
    long end = Long.MAX_VALUE;
    for (PeerId keeper : context.manifest.keepers().keySet()) {
      Ranges held =
          keeper.equals(context.self)
              ? stream.synced
              : stream.copies.getOrDefault(keeper, Ranges.EMPTY);
      if (held.contains(from)) {
        holders.put(keeper, Objects.requireNonNull(stores.get(keeper)));
        end = Math.min(end, held.runEnd(from));
      }
    }
    return context.manifest.isMetBy(holders) ? end : from - 1;
  }

  /** Returns the stable events of a stream that no keeper has announced. */
  Ranges unavailable(KeptStream stream) {
    long known = stream.stable;
    for (Ranges held : stream.copies.values()) {
      // An announcement with the most intervals may have been cut off.
      known = held.size() < StreamState.MAX_INTERVALS ? known : Math.min(known, held.highest());
    }
    Ranges missing = Ranges.of(1, known).minus(stream.gone).minus(stream.synced);
    return stream.copies.values().stream().reduce(missing, Ranges::minus);
  }

  /**
   * Returns the events of a stream that this keeper holds, and that do not meet the rule without
   * it.
   */
  Ranges underReplicated(KeptStream stream) {
    Ranges missing = Ranges.EMPTY;
    Ranges own = stream.synced.minus(stream.gone);
    for (int i = 0; i < own.size(); i++) {
      long done = own.first(i) - 1;
      for (long end = replicatedUpTo(stream, done + 1);
          end > done;
          end = replicatedUpTo(stream, done + 1)) {
        done = end;
      }
      missing = missing.union(Ranges.of(done + 1, own.last(i)));
    }
    return missing;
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
