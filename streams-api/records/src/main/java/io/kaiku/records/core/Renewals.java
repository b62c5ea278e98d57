package io.kaiku.records.core;

import io.kaiku.records.core.RecordEvent.Metric;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The entries that the local peer has written and keeps alive, and the time at which each is next
 * republished. The actor passes the same instance to each incarnation of its state machine.
 */
public final class Renewals {
  static final int MAX_SLOTS = 4_096;

  /** The mean time between two republications of an entry. */
  static final long INTERVAL_MS = 3_600_000;

  /** The age at which an entry is signed again. The rest of its lifetime allows for outages. */
  static final long RESIGN_AFTER_MS = 12 * 3_600_000;

  private static final class Held {
    final SignedEntry entry;
    long dueMs;
    boolean isExpiryReported;

    Held(SignedEntry entry) {
      this.entry = entry;
    }
  }

  private final Map<SlotId, Held> held = new LinkedHashMap<>();

  /** Returns the number of slots that are renewed. */
  public int size() {
    return held.size();
  }

  @Nullable SignedEntry get(SlotId slot) {
    Held current = held.get(slot);
    return current == null ? null : current.entry;
  }

  List<SignedEntry> entriesOf(RecordKey key) {
    return IntStream.range(0, SlotMap.SLOTS)
        .mapToObj(slot -> held.get(new SlotId(key, slot)))
        .filter(Objects::nonNull)
        .map(current -> current.entry)
        .toList();
  }

  /** Sets the entry of a slot and the time of its next renewal. */
  void hold(SignedEntry entry, long dueMs) {
    Held current = held.get(entry.slotId());
    if (current == null || !current.entry.equals(entry)) {
      current = new Held(entry);
      held.put(entry.slotId(), current);
    }
    current.dueMs = dueMs;
  }

  void release(SlotId slot) {
    held.remove(slot);
  }

  /** Drops the expired entries, and returns those that are due. */
  List<SignedEntry> due(long nowMs, Consumer<RecordEvent> events) {
    List<SignedEntry> due = new ArrayList<>();
    for (Held next : List.copyOf(held.values())) {
      SignedEntry entry = next.entry;
      if (entry.version().isExpired(nowMs)) {
        release(entry.slotId());
      } else if (nowMs >= next.dueMs) {
        due.add(entry);
      }
      if (!entry.isTombstone()) {
        warnOfExpiry(next, nowMs, events);
      }
    }
    return due;
  }

  private static void warnOfExpiry(Held held, long nowMs, Consumer<RecordEvent> events) {
    SignedEntry entry = held.entry;
    if (entry.version().isExpired(nowMs)) {
      events.accept(
          new RecordEvent.Warning(
              Metric.ENTRY_LAPSED,
              "the entry in " + entry.slotId() + " has expired without renewal; write it again"));
    } else if (nowMs >= entry.grant().expiresMs() && !held.isExpiryReported) {
      held.isExpiryReported = true;
      events.accept(
          new RecordEvent.Warning(
              Metric.GRANT_EXPIRED,
              "the grant for "
                  + entry.slotId()
                  + " has expired, so its entry expires at "
                  + Instant.ofEpochMilli(entry.timestampMs() + SlotVersion.LIFETIME_MS)
                  + "; write it with a new grant"));
    }
  }
}
