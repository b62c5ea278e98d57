package io.kaiku.wire.upgrade;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.SecurityProtocol.Handshake;
import java.util.List;
import java.util.Optional;

/** A security protocol without early muxer negotiation, like Noise in rust-libp2p. */
record NoEarlyMuxerProtocol(SecurityProtocol protocol) implements SecurityProtocol {
  @Override
  public String id() {
    return protocol.id();
  }

  @Override
  public Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
    return protocol.newHandshake(role, expected, List.of());
  }
}
