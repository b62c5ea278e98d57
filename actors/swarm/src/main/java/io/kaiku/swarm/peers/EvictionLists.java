package io.kaiku.swarm.peers;

import io.kaiku.kernel.id.PeerId;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The entries of a peerstore by how much they are worth, each kind in the order of last use, with
 * the bounds on their number and their bytes. Every operation but the listing takes constant time.
 */
final class EvictionLists {
  private static final int HEARD_OF_SHARE = 4;

  private final PeerstoreConfig config;
  private final Map<PeerId, PeerEntry> entries = new HashMap<>();
  private final Map<PeerEntry.Worth, Map<PeerId, PeerEntry>> shelves =
      new EnumMap<>(PeerEntry.Worth.class);
  private long bytes;

  EvictionLists(PeerstoreConfig config) {
    this.config = config;
    for (PeerEntry.Worth worth : PeerEntry.Worth.values()) {
      shelves.put(worth, new LinkedHashMap<>());
    }
  }

  @Nullable PeerEntry get(PeerId peer) {
    return entries.get(peer);
  }

  /** The entry of a peer; a new one may exceed the bounds until it is settled. */
  PeerEntry getOrAdd(PeerId peer, long nowMs) {
    PeerEntry known = entries.get(peer);
    if (known != null) {
      return known;
    }
    PeerEntry added = new PeerEntry(peer, config.perPeer());
    added.lastHeardMs = nowMs;
    entries.put(peer, added);
    shelf(added.shelf).put(peer, added);
    weigh(added);
    return added;
  }

  /**
   * Puts a used entry where it belongs and restores the bounds; false if the entry fell to them. If
   * nothing may give way, the one that has grown does without what it was told.
   */
  boolean settle(PeerEntry entry, long nowMs) {
    entry.lastHeardMs = nowMs;
    weigh(entry);
    shelf(entry.shelf).remove(entry.peer);
    entry.shelf = entry.worth();
    shelf(entry.shelf).put(entry.peer, entry);
    evict();
    boolean kept = entries.containsKey(entry.peer);
    if (kept && bytes > config.maxBytes()) {
      entry.shed();
      weigh(entry);
      return false;
    }
    return kept;
  }

  /** Counts the bytes of an entry anew after it has changed. */
  void weigh(PeerEntry entry) {
    bytes -= entry.countedBytes;
    entry.countedBytes = entry.bytes();
    bytes += entry.countedBytes;
  }

  void remove(PeerEntry entry) {
    bytes -= entry.countedBytes;
    entries.remove(entry.peer);
    shelf(entry.shelf).remove(entry.peer);
  }

  /** A copy of all entries, the least recently used of each kind first. */
  List<PeerEntry> all() {
    return shelves.values().stream().flatMap(shelf -> shelf.values().stream()).toList();
  }

  long bytes() {
    return bytes;
  }

  private void evict() {
    while (entries.size() > config.maxPeers() || bytes > config.maxBytes()) {
      PeerEntry victim = victim();
      if (victim == null) {
        return; // what is left is connected or configured; other limits bound its number
      }
      remove(victim);
    }
  }

  /**
   * Peers heard of first, as long as they hold more than their share; so no flood erases those we
   * met.
   */
  private @Nullable PeerEntry victim() {
    Map<PeerId, PeerEntry> heardOf = shelf(PeerEntry.Worth.HEARD_OF);
    Map<PeerId, PeerEntry> met = shelf(PeerEntry.Worth.MET);
    boolean takeHeardOf = met.isEmpty() || heardOf.size() > config.maxPeers() / HEARD_OF_SHARE;
    Map<PeerId, PeerEntry> from = takeHeardOf ? heardOf : met;
    return from.isEmpty() ? null : from.values().iterator().next();
  }

  private Map<PeerId, PeerEntry> shelf(PeerEntry.Worth worth) {
    return Objects.requireNonNull(shelves.get(worth));
  }
}
