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
 * The entries of a peerstore, in one LRU list per {@link PeerEntry.Retention}, bounded by count and
 * by bytes. All operations except {@link #all} take constant time.
 */
final class EvictionLists {
  private static final int NEVER_CONNECTED_SHARE = 4;

  private final PeerstoreConfig config;
  private final Map<PeerId, PeerEntry> entries = new HashMap<>();
  private final Map<PeerEntry.Retention, Map<PeerId, PeerEntry>> lists =
      new EnumMap<>(PeerEntry.Retention.class);
  private long bytes;

  EvictionLists(PeerstoreConfig config) {
    this.config = config;
    for (PeerEntry.Retention retention : PeerEntry.Retention.values()) {
      lists.put(retention, new LinkedHashMap<>());
    }
  }

  @Nullable PeerEntry get(PeerId peer) {
    return entries.get(peer);
  }

  /**
   * Returns a peer's entry, creating it if needed. The bounds are not enforced until {@link
   * #commit}.
   */
  PeerEntry getOrAdd(PeerId peer, long nowMs) {
    PeerEntry known = entries.get(peer);
    if (known != null) {
      return known;
    }
    PeerEntry added = new PeerEntry(peer, config.perPeer());
    added.updatedMs = nowMs;
    entries.put(peer, added);
    list(added.list).put(peer, added);
    updateSize(added);
    return added;
  }

  /**
   * Moves a changed entry to the end of its list, and evicts entries until the bounds hold. If
   * nothing more can be evicted, the changed entry loses the data learned from remote peers.
   *
   * @return false if this entry was evicted or lost its data
   */
  boolean commit(PeerEntry entry, long nowMs) {
    entry.updatedMs = nowMs;
    updateSize(entry);
    list(entry.list).remove(entry.peer);
    entry.list = entry.retention();
    list(entry.list).put(entry.peer, entry);
    evict();
    boolean kept = entries.containsKey(entry.peer);
    if (kept && bytes > config.maxBytes()) {
      entry.dropRemoteData();
      updateSize(entry);
      return false;
    }
    return kept;
  }

  /** Updates the total size after an entry has changed. */
  void updateSize(PeerEntry entry) {
    bytes -= entry.countedBytes;
    entry.countedBytes = entry.bytes();
    bytes += entry.countedBytes;
  }

  void remove(PeerEntry entry) {
    bytes -= entry.countedBytes;
    entries.remove(entry.peer);
    list(entry.list).remove(entry.peer);
  }

  /** Returns a copy of all entries, least recently used first within each list. */
  List<PeerEntry> all() {
    return lists.values().stream().flatMap(list -> list.values().stream()).toList();
  }

  long bytes() {
    return bytes;
  }

  private void evict() {
    while (entries.size() > config.maxPeers() || bytes > config.maxBytes()) {
      PeerEntry victim = victim();
      if (victim == null) {
        return; // only pinned entries remain, and other limits bound their number
      }
      remove(victim);
    }
  }

  /**
   * Returns the next entry to evict. Peers that were never connected go first while they exceed
   * their share, so that a flood of them cannot displace previously connected peers.
   */
  private @Nullable PeerEntry victim() {
    Map<PeerId, PeerEntry> neverConnected = list(PeerEntry.Retention.NEVER_CONNECTED);
    Map<PeerId, PeerEntry> previouslyConnected = list(PeerEntry.Retention.PREVIOUSLY_CONNECTED);
    boolean evictNeverConnected =
        previouslyConnected.isEmpty()
            || neverConnected.size() > config.maxPeers() / NEVER_CONNECTED_SHARE;
    Map<PeerId, PeerEntry> from = evictNeverConnected ? neverConnected : previouslyConnected;
    return from.isEmpty() ? null : from.values().iterator().next();
  }

  private Map<PeerId, PeerEntry> list(PeerEntry.Retention retention) {
    return Objects.requireNonNull(lists.get(retention));
  }
}
