package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordEvent.Stored;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A server's entries. Its capacity counts slots instead of bytes, so that an occupied slot can
 * always be updated.
 */
final class SlotStore {
  private final int capacity;
  private final StoreQuotas quotas = new StoreQuotas();
  private final TreeMap<Bytes, SlotMap> records = new TreeMap<>();
  private final Map<SlotId, Stored> slots = new LinkedHashMap<>();
  private final TreeSet<SignedEntry> entriesByAge =
      new TreeSet<>(
          Comparator.comparingLong(SignedEntry::timestampMs)
              .thenComparing(entry -> entry.version().hash()));

  SlotStore(int capacity) {
    this.capacity = capacity;
  }

  int entryCount() {
    return slots.size();
  }

  int recordCount() {
    return records.size();
  }

  /** Returns the replica of a record, which the caller must not change. It may be empty. */
  SlotMap replica(Bytes key) {
    return Objects.requireNonNullElseGet(records.get(key), SlotMap::new);
  }

  /** Returns the record that follows a key, wrapping around, or null if there is no record. */
  @Nullable RecordKey recordAfter(Bytes key) {
    var next = records.higherEntry(key);
    next = next == null ? records.firstEntry() : next;
    return next == null ? null : next.getValue().entries().getFirst().grant().key();
  }

  /**
   * Merges an entry. An occupied slot changes its origin only if the writer sends the entry;
   * otherwise an attacker could take over the slots of others, and have them evicted.
   *
   * @return {@code OK}, {@code SUPERSEDED} or {@code FULL}
   */
  ServerOutcome put(SignedEntry entry, Origin sender, Consumer<RecordEvent> events) {
    SlotId slot = entry.slotId();
    Stored previous = slots.get(slot);
    if (previous == null && !makeRoom(sender, events)) {
      return ServerOutcome.FULL;
    }
    if (previous != null && previous.entry().version().supersedes(entry.version())) {
      return ServerOutcome.SUPERSEDED;
    }
    var next =
        new Stored(entry, previous == null || sender.isWriter() ? sender : previous.origin());
    if (next.equals(previous)) {
      return ServerOutcome.OK;
    }
    if (previous == null) {
      quotas.charge(slot, next.origin());
    } else {
      entriesByAge.remove(previous.entry());
      if (!previous.origin().equals(next.origin())) {
        quotas.release(slot, previous.origin());
        quotas.charge(slot, next.origin());
      }
    }
    slots.put(slot, next);
    entriesByAge.add(entry);
    records.computeIfAbsent(slot.key().hash(), key -> new SlotMap()).merge(entry);
    events.accept(next);
    return ServerOutcome.OK;
  }

  void expire(long nowMs, Consumer<RecordEvent> events) {
    while (!entriesByAge.isEmpty() && entriesByAge.first().version().isExpired(nowMs)) {
      remove(entriesByAge.first().slotId(), Metric.STORE_EXPIRED, events);
    }
  }

  private boolean makeRoom(Origin sender, Consumer<RecordEvent> events) {
    SlotId victim = slots.size() < capacity ? null : quotas.victimFor(sender);
    if (victim != null) {
      remove(victim, Metric.STORE_EVICTED, events);
    }
    return slots.size() < capacity;
  }

  private void remove(SlotId slot, Metric cause, Consumer<RecordEvent> events) {
    Stored stored = Objects.requireNonNull(slots.remove(slot));
    quotas.release(slot, stored.origin());
    entriesByAge.remove(stored.entry());
    SlotMap replica = replica(slot.key().hash());
    replica.remove(slot.slot());
    if (replica.isEmpty()) {
      records.remove(slot.key().hash());
    }
    events.accept(new RecordEvent.Removed(slot));
    events.accept(new RecordEvent.Counted(cause, 1));
  }
}
