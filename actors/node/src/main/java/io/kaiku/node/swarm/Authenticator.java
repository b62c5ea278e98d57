package io.kaiku.node.swarm;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Registration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Establishes the service of a remote peer after the libp2p handshake, and before any other
 * protocol runs. Thread-safe, and no method blocks.
 *
 * <p><b>Internal.</b> Any release may change or remove this type.
 */
public interface Authenticator {
  /** Returns the current snapshot. */
  Authorizer authorizer();

  /** Runs a listener after each change of the snapshot. */
  Registration onChange(Runnable listener);

  /** Returns whether a protocol is the one on which remote peers authenticate this peer. */
  boolean serves(String protocol);

  /** Serves a substream of that protocol. */
  void respond(Substream substream);

  /**
   * Returns why the peer of a new connection is refused, or empty. The stage fails only if the
   * connection has been closed for an ordinary reason, such as being a duplicate.
   */
  CompletionStage<Optional<String>> authenticate(Connection connection);
}
