package io.kaiku.swarm.peers;

import io.kaiku.kernel.id.PeerId;

/**
 * How a signed peer record was obtained. Unsolicited records about third parties are rejected,
 * because they would let one connection fill the peerstore (GO-2023-2024).
 */
public sealed interface RecordSource {
  /** Sent unsolicited by a connected peer. Only that peer's own record is accepted. */
  record Volunteered(PeerId connection) implements RecordSource {}

  /** Received in response to a peer exchange or routing request. It may describe any peer. */
  record Requested(PeerId from) implements RecordSource {}
}
