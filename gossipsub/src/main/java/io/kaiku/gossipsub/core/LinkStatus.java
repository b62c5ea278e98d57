package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;

/** What the router looks up of its connected peers: the shell knows it, or the simulator. */
public interface LinkStatus {
  /** The round trip in milliseconds; 0 if it is not known yet. */
  long roundTripMs(PeerId peer);

  /** Whether a peer stands still, or takes so little that messages to it are dropped. */
  boolean isSlow(PeerId peer);

  /** The envelope of its signed peer record; empty if it has shown none. */
  Bytes signedRecord(PeerId peer);
}
