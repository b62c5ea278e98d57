package io.kaiku.node.swarm;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Holds back the inbound substreams of a connection until its peer is authenticated. They are not
 * refused, because the remote peer may have admitted the local peer a moment earlier.
 *
 * <p>A stranger that dials must learn nothing, not even which protocols exist, because their IDs
 * contain the names of services. It therefore has to show its certificate first. Thread-safe.
 */
final class SubstreamGate implements SubstreamHandler {
  private static final int MAX_HELD = 64;

  /** Completes when the remote peer has read this peer's response to its handshake. */
  final CompletableFuture<Boolean> responded = new CompletableFuture<>();

  /** Completes when this peer may speak, or with the reason why the dialer is refused. */
  final CompletableFuture<Optional<String>> introduced = new CompletableFuture<>();

  private final Authenticator authenticator;
  private final Connection connection;
  private final SubstreamHandler admitted;
  private final List<Substream> held = new ArrayList<>();
  private boolean isOpen;
  private boolean hasHandshake;

  SubstreamGate(Authenticator authenticator, Connection connection, SubstreamHandler admitted) {
    this.authenticator = authenticator;
    this.connection = connection;
    this.admitted = admitted;
  }

  /** Returns whether the remote peer has dialed, and is not yet known to belong to the network. */
  boolean isStranger() {
    return connection.direction() == Direction.INBOUND
        && !authenticator.authorizer().admits(connection.remotePeer());
  }

  @Override
  public boolean supports(String protocol) {
    if (authenticator.serves(protocol)) {
      return true;
    }
    // A peer with a certificate proposes nothing else before it has had its response.
    introduced.complete(Optional.of(Authenticator.NO_CERTIFICATE));
    return !isStranger() && admitted.supports(protocol);
  }

  @Override
  public void opened(Substream substream) {
    Runnable action;
    synchronized (this) {
      if (isOpen) {
        action = () -> admitted.opened(substream);
      } else if (authenticator.serves(substream.protocol()) && !hasHandshake) {
        hasHandshake = true;
        action = () -> respond(substream);
      } else if (held.size() < MAX_HELD) {
        held.add(substream);
        return;
      } else {
        action = () -> substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      }
    }
    action.run();
  }

  private void respond(Substream substream) {
    var unused = substream.closed().thenRun(() -> responded.complete(true));
    var unusedRefusal = authenticator.respond(substream).thenAccept(introduced::complete);
  }

  /** Passes on the held substreams and all later ones. It must run on the connection's loop. */
  void open() {
    List<Substream> waiting;
    synchronized (this) {
      isOpen = true;
      waiting = List.copyOf(held);
      held.clear();
    }
    waiting.forEach(admitted::opened);
  }
}
