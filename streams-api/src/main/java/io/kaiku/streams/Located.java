package io.kaiku.streams;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * The result of a peer lookup. The addresses are unverified until a connection to the peer
 * succeeds.
 *
 * @param peer the peer that was found
 * @param addresses its addresses; may be empty
 * @param by the source of the result, such as {@code dht}, {@code lan} or {@code address book}
 */
public record Located(PeerId peer, List<Multiaddr> addresses, String by) {
  /** Copies the list. */
  public Located {
    addresses = List.copyOf(addresses);
  }
}
