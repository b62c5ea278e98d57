package io.kaiku.persona.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.id.PublicKey;
import java.util.List;

/**
 * How one side of a call can be reached. It is sealed only to one-time keys.
 *
 * @param transport the Ed25519 key of the transport identity
 * @param connect an encoded CONNECT message of DCUtR
 * @param addresses the addresses for an ordinary dial, the most important first
 */
public record Disclosure(PublicKey transport, Bytes connect, List<Multiaddr> addresses) {
  /** Returns the ID of the transport identity. */
  public PeerId peer() {
    return PeerId.of(transport);
  }
}
