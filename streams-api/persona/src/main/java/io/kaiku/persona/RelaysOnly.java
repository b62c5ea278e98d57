package io.kaiku.persona;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.swarm.dial.DialPolicy;
import java.util.List;
import java.util.Optional;

/**
 * The dial policy of a door: it dials its relays, and any other peer only through them. It ignores
 * every address that a remote peer has named, because a dial or a DNS query would reveal the door's
 * own address to that peer.
 *
 * @param relays addresses that end in {@code /p2p/…}
 */
record RelaysOnly(List<Multiaddr> relays) implements DialPolicy {
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  /** Returns the relay of a circuit address. */
  static Multiaddr relayOf(Multiaddr circuit) {
    return circuit.decapsulate(Protocol.P2P_CIRCUIT);
  }

  /** Returns the address of a peer behind a relay. */
  static Multiaddr circuit(Multiaddr relay, PeerId peer) {
    return relay.encapsulate(CIRCUIT).withPeerId(peer);
  }

  @Override
  public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
    List<Multiaddr> own =
        relays.stream().filter(relay -> relay.peerId().equals(Optional.of(peer))).toList();
    return own.isEmpty() ? relays.stream().map(relay -> circuit(relay, peer)).toList() : own;
  }
}
