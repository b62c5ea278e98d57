package io.kaiku.wire.upgrade;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.SecurityProtocol.Handshake;
import java.util.List;
import java.util.Optional;

/** A security protocol under another id, as a second candidate. */
record RenamedProtocol(SecurityProtocol protocol, String id) implements SecurityProtocol {
  @Override
  public Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
    return protocol.newHandshake(role, expected, muxers);
  }
}
