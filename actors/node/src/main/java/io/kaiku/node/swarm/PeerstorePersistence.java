package io.kaiku.node.swarm;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.node.protocol.Notes;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Peerstore;
import io.kaiku.swarm.peers.Provenance;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Saves and restores the part of the peerstore that survives a restart: the addresses of peers to
 * which this peer has been connected. Unsigned addresses from third parties are not saved.
 */
public final class PeerstorePersistence {
  /**
   * The granularity of the stored last-seen time of a connected peer. It is coarse, because each
   * change causes a write.
   */
  private static final long HOUR_MS = 3_600_000;

  private final Notes datastore;
  private final Map<Bytes, Bytes> written = new HashMap<>();

  /** Loads the entries of the previous run into a peerstore, and deletes corrupt ones. */
  public static PeerstorePersistence read(Notes datastore, Peerstore peerstore) {
    PeerstorePersistence persistence = new PeerstorePersistence(datastore);
    List<Bytes> corrupt = new ArrayList<>();
    datastore.forEach(
        (key, value) -> {
          persistence.written.put(key, value);
          try {
            restore(PeerRecord.decode(value), peerstore);
          } catch (MalformedException e) {
            corrupt.add(key);
          }
        });
    corrupt.forEach(datastore::remove);
    return persistence;
  }

  private PeerstorePersistence(Notes datastore) {
    this.datastore = datastore;
  }

  /**
   * Adds a saved peer to the peerstore as if it had disconnected at its last-seen time. That time
   * is stored in the sequence number field of the record.
   */
  private static void restore(PeerRecord record, Peerstore peerstore) {
    long lastSeenMs = record.seq();
    peerstore.connected(record.peer(), lastSeenMs);
    peerstore.add(record.peer(), record.addresses(), Provenance.IDENTIFY, lastSeenMs);
    peerstore.disconnected(record.peer(), lastSeenMs);
  }

  /** Writes the entries that have changed since the previous call. */
  void write(Peerstore peerstore, long nowMs) {
    if (datastore.equals(Notes.NONE)) {
      return;
    }
    Map<Bytes, Bytes> current = new HashMap<>();
    for (PeerInfo peer : peerstore.snapshot(nowMs)) {
      List<Multiaddr> addresses = firstHandAddresses(peer);
      if (peer.presence().met() && !addresses.isEmpty()) {
        current.put(peer.peer().bytes(), encode(peer, addresses, nowMs));
      }
    }
    current.forEach(
        (key, value) -> {
          if (!value.equals(written.get(key))) {
            datastore.put(key, value);
          }
        });
    written.keySet().stream().filter(key -> !current.containsKey(key)).forEach(datastore::remove);
    written.clear();
    written.putAll(current);
  }

  /**
   * Returns the addresses of a peer that may be saved. Unsigned addresses from third parties are
   * omitted, because restored addresses are trusted as if the peer had reported them by identify.
   */
  private static List<Multiaddr> firstHandAddresses(PeerInfo peer) {
    return peer.addresses().stream()
        .filter(known -> known.provenance() != Provenance.PEER_EXCHANGE)
        .map(KnownAddress::address)
        .toList();
  }

  private static Bytes encode(PeerInfo peer, List<Multiaddr> addresses, long nowMs) {
    long lastSeenMs =
        peer.presence().connected() ? nowMs - nowMs % HOUR_MS : peer.presence().lastHeardMs();
    return new PeerRecord(peer.peer(), lastSeenMs, addresses).encoded();
  }
}
