package io.kaiku.kademlia.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * A peer of the DHT and its addresses, which may be unverified.
 *
 * @param key the peer's position in the key space
 * @param addresses its addresses, without a trailing {@code /p2p} component
 */
public record Contact(PeerId peer, Key key, List<Multiaddr> addresses) {
  public Contact {
    addresses = List.copyOf(addresses);
  }

  /** Creates a contact whose key is the hash of the peer ID. */
  public Contact(PeerId peer, List<Multiaddr> addresses) {
    this(peer, Key.of(peer), addresses);
  }
}
