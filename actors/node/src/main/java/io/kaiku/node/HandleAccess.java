package io.kaiku.node;

import io.kaiku.node.trust.TrustModule;
import java.util.Optional;

/** Gives Kaiku's modules the parts of a {@link PeerHandle} whose types are not API. */
public final class HandleAccess {
  private HandleAccess() {}

  /** Returns the certificate and the policy of a peer, if it is a service. */
  public static Optional<TrustModule> trustOf(PeerHandle handle) {
    return handle.trust();
  }
}
