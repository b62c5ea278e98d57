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
 * The part of the peerstore that outlives the process: where the peers are that we were connected
 * to. What others merely tell is not kept.
 */
public final class PeerstorePersistence {
  /** The time of a peer that stays connected is kept so coarsely, for each change is written. */
  private static final long HOUR_MS = 3_600_000;

  private final Notes notes;
  private final Map<Bytes, Bytes> written = new HashMap<>();

  /** Reads what a former life has written into the peerstore. */
  public static PeerstorePersistence read(Notes notes, Peerstore peerstore) {
    PeerstorePersistence read = new PeerstorePersistence(notes);
    List<Bytes> broken = new ArrayList<>();
    notes.forEach(
        (key, note) -> {
          read.written.put(key, note);
          try {
            recall(PeerRecord.decode(note), peerstore);
          } catch (MalformedException e) {
            broken.add(key);
          }
        });
    broken.forEach(notes::remove);
    return read;
  }

  private PeerstorePersistence(Notes notes) {
    this.notes = notes;
  }

  /** As if the peer had just left, then. */
  private static void recall(PeerRecord record, Peerstore peerstore) {
    long metMs = record.seq();
    peerstore.connected(record.peer(), metMs);
    peerstore.add(record.peer(), record.addresses(), Provenance.IDENTIFY, metMs);
    peerstore.disconnected(record.peer(), metMs);
  }

  /** Writes what has changed since the last time. */
  void write(Peerstore peerstore, long nowMs) {
    if (notes.equals(Notes.NONE)) {
      return;
    }
    Map<Bytes, Bytes> current = new HashMap<>();
    for (PeerInfo peer : peerstore.snapshot(nowMs)) {
      List<Multiaddr> addresses = firstHandAddresses(peer);
      if (peer.presence().met() && !addresses.isEmpty()) {
        current.put(peer.peer().bytes(), note(peer, addresses, nowMs));
      }
    }
    current.forEach(
        (key, note) -> {
          if (!note.equals(written.get(key))) {
            notes.put(key, note);
          }
        });
    written.keySet().stream().filter(key -> !current.containsKey(key)).forEach(notes::remove);
    written.clear();
    written.putAll(current);
  }

  /** Omits unsigned addresses from third parties, which a restore would promote to IDENTIFY. */
  private static List<Multiaddr> firstHandAddresses(PeerInfo peer) {
    return peer.addresses().stream()
        .filter(known -> known.provenance() != Provenance.PEER_EXCHANGE)
        .map(KnownAddress::address)
        .toList();
  }

  private static Bytes note(PeerInfo peer, List<Multiaddr> addresses, long nowMs) {
    long metMs =
        peer.presence().connected() ? nowMs - nowMs % HOUR_MS : peer.presence().lastHeardMs();
    return new PeerRecord(peer.peer(), metMs, addresses).encoded();
  }
}
