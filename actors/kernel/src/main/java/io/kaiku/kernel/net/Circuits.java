package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;

/**
 * Upgrades relay circuits to connections (libp2p specs: relay/circuit-v2.md). A circuit is a
 * substream to a relay that forwards its bytes to and from another peer. The resulting connection
 * is authenticated and encrypted end to end, so the relay can neither read nor modify its content.
 */
public interface Circuits {

  /**
   * Upgrades an outbound circuit.
   *
   * @param circuit the substream to the relay, which the connection takes ownership of
   * @param dial the expected peer and the handshake role
   * @param limited whether the relay limits the circuit's duration or bytes
   */
  PendingDial dial(Substream circuit, Dial dial, boolean limited);

  /**
   * Upgrades an inbound circuit.
   *
   * @param circuit the substream from the relay, which the connection takes ownership of
   * @param remote the relayed address of the dialing peer
   * @param limited whether the relay limits the circuit's duration or bytes
   * @param inbound admits the circuit and receives the upgraded connection
   */
  void accept(Substream circuit, Multiaddr remote, boolean limited, Inbound inbound);

  /** Returns the upgrader for circuits over a slow line, which their relay watches for them. */
  default Circuits slow() {
    return this;
  }
}
