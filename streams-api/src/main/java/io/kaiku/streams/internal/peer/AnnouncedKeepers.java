package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the peer that has last announced each keeper service. An entry outlasts the offer,
 * because a topic stays durable while its keepers are down. It expires, because a peer may have
 * kept the topic by mistake. Thread-safe.
 */
final class AnnouncedKeepers {
  static final long MEMORY_MS = 3_600_000;

  private final int capacity;
  private final SequencedMap<String, Entry> entries = new LinkedHashMap<>();

  private record Entry(PeerId keeper, long expiresMs) {}

  AnnouncedKeepers(int capacity) {
    this.capacity = capacity;
  }

  synchronized void onAnnounced(String service, PeerId keeper) {
    entries.putLast(service, new Entry(keeper, Long.MAX_VALUE));
    if (entries.size() > capacity) {
      entries.pollFirstEntry();
    }
  }

  /** Records that no peer offers a service, and returns its last keeper unless that has expired. */
  synchronized @Nullable PeerId onMissing(String service, long nowMs) {
    Entry entry = entries.get(service);
    if (entry == null || nowMs >= entry.expiresMs) {
      entries.remove(service);
      return null;
    }
    entries.put(service, new Entry(entry.keeper, Math.min(entry.expiresMs, nowMs + MEMORY_MS)));
    return entry.keeper;
  }
}
