package io.kaiku.wire.upgrade;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.SecurityProtocol.Handshake;
import java.util.List;
import java.util.Optional;

/** Offers a security protocol under another ID, so that a test has two to choose from. */
record RenamedProtocol(SecurityProtocol protocol, String id) implements SecurityProtocol {
  @Override
  public Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
    return protocol.newHandshake(role, expected, muxers);
  }
}
