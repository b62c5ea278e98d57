package io.kaiku.streams;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.End;

/**
 * A notification that a remote peer has connected or disconnected.
 *
 * @see Peer#onPeers
 */
public sealed interface PeerChange {
  /** Returns the remote peer. */
  PeerId peer();

  /**
   * The first connection to a peer was opened.
   *
   * @param peer the remote peer
   */
  record Connected(PeerId peer) implements PeerChange {}

  /**
   * The last connection to a peer was closed.
   *
   * @param peer the remote peer
   * @param how which side closed the connection, and the error code, such as {@code SHUTDOWN} from
   *     a peer that stops
   */
  record Disconnected(PeerId peer, End how) implements PeerChange {}
}
