package io.kaiku.discovery.pex.actor;

import io.kaiku.discovery.pex.core.KnownPeer;
import io.kaiku.discovery.pex.core.PeerExchange;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Registration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * A bounded, thread-safe copy of the peers that peer exchange knows. It serves readers outside the
 * actor, and restores the actor's state after a restart.
 */
public final class PeerDirectory {

  private final int maxKnown;
  private final Map<PeerId, KnownPeer> peers = new LinkedHashMap<>();
  private final List<Consumer<PeerExchange.Event>> listeners = new CopyOnWriteArrayList<>();

  PeerDirectory(int maxKnown) {
    this.maxKnown = maxKnown;
  }

  /** Returns the metadata of a peer, if it is known. */
  public synchronized Optional<PeerMetadata> metadata(PeerId peer) {
    return Optional.ofNullable(peers.get(peer)).map(KnownPeer::metadata);
  }

  /** Returns the data centre label of a peer, or an empty string if it is unknown or has none. */
  public String dataCentre(PeerId peer) {
    return metadata(peer).map(PeerMetadata::dataCentre).orElse("");
  }

  /** Returns the metadata of all known peers. */
  public synchronized List<PeerMetadata> allMetadata() {
    return peers.values().stream().map(KnownPeer::metadata).toList();
  }

  /** Returns the number of known peers, excluding the local peer. */
  public synchronized int size() {
    return peers.size();
  }

  /** Returns all known peers, from the least to the most recently updated. */
  synchronized List<KnownPeer> snapshot() {
    return List.copyOf(peers.values());
  }

  /**
   * Subscribes to {@link PeerExchange.Event.PeerUpdated} and {@link
   * PeerExchange.Event.PeerRemoved}. The listener runs in the actor and must not block.
   */
  public Registration onChange(Consumer<PeerExchange.Event> listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }

  void put(KnownPeer peer) {
    synchronized (this) {
      PeerId id = peer.metadata().peerId();
      peers.remove(id);
      peers.put(id, peer);
      if (peers.size() > maxKnown) {
        peers.remove(peers.keySet().iterator().next());
      }
    }
    notifyListeners(new PeerExchange.Event.PeerUpdated(peer));
  }

  void remove(PeerId peer) {
    synchronized (this) {
      peers.remove(peer);
    }
    notifyListeners(new PeerExchange.Event.PeerRemoved(peer));
  }

  private void notifyListeners(PeerExchange.Event event) {
    listeners.forEach(listener -> listener.accept(event));
  }
}
