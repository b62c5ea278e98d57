package io.kaiku.node.swarm;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.addr.Multiaddr;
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
  /** The time that a peer has to show its certificate. */
  long TIMEOUT_MS = 10_000;

  /** Returns the time for an exchange. A slow line needs minutes for a large policy. */
  static long timeoutMs(Connection connection) {
    return connection.slow() ? 30 * TIMEOUT_MS : TIMEOUT_MS;
  }

  /** Why a peer that does not run the handshake is refused. */
  String NO_CERTIFICATE =
      "it has no certificate; give it a ticket from `kaiku ticket` or list it in"
          + " kaiku.node.members-file, or run this peer with --open (kaiku.node.access = open)"
          + " and no ticket";

  /** Why a peer that has exceeded {@link #TIMEOUT_MS} is refused. */
  String TOO_LATE = "it has shown no certificate in time";

  /** Returns the current snapshot. */
  Authorizer authorizer();

  /** Runs a listener after each change of the snapshot. */
  Registration onChange(Runnable listener);

  /** Returns whether a protocol is the one on which remote peers authenticate this peer. */
  boolean serves(String protocol);

  /** Returns why no peer at an address can have a certificate of this network, or empty. */
  Optional<String> rulesOut(Multiaddr address);

  /**
   * Serves a substream of that protocol.
   *
   * @param onProven runs if the request alone admits the peer, because it has no later policy
   * @return completes with the reason if the peer's certificate is refused
   */
  CompletionStage<Optional<String>> respond(Substream substream, Runnable onProven);

  /**
   * Returns why the peer of a new connection is refused, or empty. The stage fails only if the
   * connection has been closed for an ordinary reason, such as being a duplicate.
   *
   * @param onRequested runs when further substreams may follow the request, because the peer is
   *     known to hold them until it has decided
   */
  CompletionStage<Optional<String>> authenticate(Connection connection, Runnable onRequested);
}
