package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/**
 * The router's read-only view of its connections and send queues, and of the known data centres.
 * The actor implements this on its send queues, and simulations on their network models. The
 * defaults describe send queues that are never full and peers that do not acknowledge messages.
 */
public interface NetworkStatus {
  /** Returns the round-trip time to a peer in milliseconds, or 0 if it has not been measured. */
  long roundTripMs(PeerId peer);

  /** Returns whether a peer has stalled, or reads so slowly that messages to it are dropped. */
  boolean isSlow(PeerId peer);

  /** Returns whether messages to a peer pass a relay that limits the bytes of a circuit. */
  default boolean isLimited(PeerId peer) {
    return false;
  }

  /** Returns the envelope of a peer's signed record, or no bytes if it has not sent one. */
  Bytes signedRecord(PeerId peer);

  /** Returns whether the send queue of a peer is full but is about to have room. */
  default boolean isBusy(PeerId peer) {
    return false;
  }

  /**
   * Returns the size of the RPCs with this {@code messageId} in the send queue of a peer. Each
   * counts as its {@link #queueCost}.
   */
  default long queuedBytes(PeerId peer, Bytes messageId) {
    return 0;
  }

  /** Returns what a send queue charges for an RPC of this size. */
  default int queueCost(int bytes) {
    return bytes;
  }

  /** Returns whether a batch of messages may be queued for these peers now. */
  default boolean hasRoom(List<PeerId> peers) {
    return true;
  }

  /**
   * Returns how many milliseconds to wait for the {@link GossipsubCommand.SendCompleted} of a
   * message that is sent to a peer now, or 0 if the peer lags behind and is not waited for.
   */
  default long ackTimeoutMs(PeerId peer) {
    return 0;
  }

  /** Returns whether any peer is connected, even one that is not known to speak gossipsub. */
  default boolean hasConnections() {
    return false;
  }

  /** Returns whether this peer is meant to be part of a network, but no peer of it is connected. */
  default boolean isIsolated() {
    return false;
  }

  /** Returns whether a subscriber of a topic is about to connect. */
  default boolean expectsSubscriber(String topic) {
    return false;
  }

  /** Returns the other data centres of the network, and whether each has a connected peer. */
  default Map<String, Boolean> dataCentres() {
    return Collections.emptyMap();
  }
}
