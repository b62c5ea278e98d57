package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Notes;
import io.kaiku.services.core.Offer;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the peer that has last announced each keeper service. An entry remains after the offer
 * is withdrawn, and with {@link #storeIn} also after a restart, because a topic stays durable while
 * its keepers are down. It expires, because a peer may have kept the topic by mistake. Thread-safe.
 */
final class AnnouncedKeepers {
  static final long MEMORY_MS = 7 * 86_400_000L;
  private static final String KEEPER_PREFIX = "/kaiku/keeper/";

  private final int capacity;
  private final SequencedMap<String, Entry> entries = new LinkedHashMap<>();
  private Notes notes = Notes.NONE;

  private record Entry(PeerId keeper, long expiresMs) {}

  AnnouncedKeepers(int capacity) {
    this.capacity = capacity;
  }

  /** Adds the entries of earlier runs, and stores all entries from now on. */
  synchronized void storeIn(Notes store) {
    notes = store;
    entries.forEach((service, entry) -> store.put(Bytes.utf8(service), entry.keeper.bytes()));
    store.forEach(
        (service, keeper) -> {
          try {
            onAnnounced(service.utf8(), PeerId.fromBytes(keeper));
          } catch (MalformedException e) {
            store.remove(service);
          }
        });
  }

  void onOffer(Offer offer) {
    for (String service : offer.services().keySet()) {
      if (service.startsWith(KEEPER_PREFIX)) {
        onAnnounced(service, offer.peer());
      }
    }
  }

  synchronized void onAnnounced(String service, PeerId keeper) {
    if (entries.putLast(service, new Entry(keeper, Long.MAX_VALUE)) == null) {
      notes.put(Bytes.utf8(service), keeper.bytes());
    }
    if (entries.size() > capacity) {
      notes.remove(Bytes.utf8(entries.pollFirstEntry().getKey()));
    }
  }

  /** Records that no peer offers a service, and returns its last keeper unless that has expired. */
  synchronized @Nullable PeerId onMissing(String service, long nowMs) {
    Entry entry = entries.get(service);
    if (entry == null) {
      return null;
    }
    if (nowMs >= entry.expiresMs) {
      notes.remove(Bytes.utf8(service));
      entries.remove(service);
      return null;
    }
    entries.put(service, new Entry(entry.keeper, Math.min(entry.expiresMs, nowMs + MEMORY_MS)));
    return entry.keeper;
  }
}
