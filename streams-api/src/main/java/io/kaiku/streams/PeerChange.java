package io.kaiku.streams;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.End;

/** A peer came or went. */
public sealed interface PeerChange {
  /** Who. */
  PeerId peer();

  /** A first connection to it is open. */
  record Connected(PeerId peer) implements PeerChange {}

  /**
   * Its last connection is closed.
   *
   * @param how who closed it, with which code: {@code SHUTDOWN} of a peer that stops, for example
   */
  record Disconnected(PeerId peer, End how) implements PeerChange {
    /**
     * Creates the change for a connection that was lost for an unknown reason.
     *
     * @deprecated Use the constructor that takes an {@link End}.
     */
    @Deprecated
    public Disconnected(PeerId peer) {
      this(peer, new End(End.By.NETWORK, ErrorCode.NO_ERROR, ""));
    }
  }
}
