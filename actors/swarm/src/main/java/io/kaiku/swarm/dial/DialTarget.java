package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;

/** What a dial is meant to reach. Concurrent requests for equal targets share one dial. */
public sealed interface DialTarget {
  /** A specific peer, at any of its addresses. */
  record Peer(PeerId id) implements DialTarget {
    @Override
    public String toString() {
      return id.toString();
    }
  }

  /** Any peer that is listening at an address. */
  record AnyPeerAt(Multiaddr address) implements DialTarget {
    @Override
    public String toString() {
      return address.toString();
    }
  }

  /** Returns the required remote peer ID, if it is known in advance. */
  default Optional<PeerId> expected() {
    return switch (this) {
      case Peer(PeerId id) -> Optional.of(id);
      case AnyPeerAt anyone -> Optional.empty();
    };
  }

  /**
   * Returns the target for an address. If the address ends with {@code /p2p/<id>}, the target
   * accepts only that peer; otherwise it accepts any peer at the address.
   */
  static DialTarget of(Multiaddr address) {
    return address.peerId().<DialTarget>map(Peer::new).orElseGet(() -> new AnyPeerAt(address));
  }
}
