package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Notes;
import io.kaiku.services.core.Offer;
import java.nio.ByteBuffer;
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

  private record Entry(PeerId keeper, long expiresMs) {
    Bytes encoded() {
      return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(expiresMs).array())
          .concat(keeper.bytes());
    }

    static Entry decode(Bytes stored) throws MalformedException {
      if (stored.size() <= Long.BYTES) {
        throw new MalformedException("the stored keeper is incomplete");
      }
      return new Entry(PeerId.fromBytes(stored.slice(Long.BYTES)), stored.beLong(0));
    }
  }

  AnnouncedKeepers(int capacity) {
    this.capacity = capacity;
  }

  /** Adds the entries of earlier runs, and stores all entries from now on. */
  synchronized void storeIn(Notes store) {
    notes = store;
    entries.forEach((service, entry) -> store.put(Bytes.utf8(service), entry.encoded()));
    store.forEach(
        (service, stored) -> {
          try {
            put(service.utf8(), Entry.decode(stored));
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
    put(service, new Entry(keeper, Long.MAX_VALUE));
  }

  /** Writes only a new expiry time, because the keepers of a topic announce it in turns. */
  private void put(String service, Entry entry) {
    Entry replaced = entries.putLast(service, entry);
    if (replaced == null || replaced.expiresMs != entry.expiresMs) {
      notes.put(Bytes.utf8(service), entry.encoded());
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
    put(service, new Entry(entry.keeper, Math.min(entry.expiresMs, nowMs + MEMORY_MS)));
    return entry.keeper;
  }
}
