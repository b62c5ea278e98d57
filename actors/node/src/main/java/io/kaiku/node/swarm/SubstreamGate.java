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
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Holds back the inbound substreams of a connection until its peer is authenticated. They are not
 * refused, because the remote peer may have admitted the local peer a moment earlier.
 *
 * <p>A stranger that dials must learn nothing, not even which protocols exist, because their IDs
 * contain the names of services. It therefore has to show its certificate first. Thread-safe.
 */
final class SubstreamGate implements SubstreamHandler {
  private static final int MAX_HELD = 64;
  private static final List<String> OVER_QUIC = List.of("quic", "link");

  /** Completes when the remote peer has read this peer's response to its handshake. */
  final CompletableFuture<Boolean> responded = new CompletableFuture<>();

  /** Completes when this peer may speak, or with the reason why the dialer is refused. */
  final CompletableFuture<Optional<String>> introduced = new CompletableFuture<>();

  /** Completes, with no reason for a refusal, if the remote peer's request alone admits it. */
  final CompletableFuture<Optional<String>> proven = new CompletableFuture<>();

  private final Authenticator authenticator;
  private final Connection connection;
  private final Predicate<String> isSupported;
  private final List<Substream> held = new ArrayList<>();

  /** Null until the gate is open. */
  private @Nullable SubstreamHandler admitted;

  private boolean hasHandshake;

  SubstreamGate(Authenticator authenticator, Connection connection, Predicate<String> isSupported) {
    this.authenticator = authenticator;
    this.connection = connection;
    this.isSupported = isSupported;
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
    if (!isStranger()) {
      return isSupported.test(protocol);
    }
    // A peer with a certificate proposes its handshake first, but QUIC may reorder substreams.
    // Accepting every protocol discloses none.
    boolean mayFollowHandshake;
    synchronized (this) {
      mayFollowHandshake =
          admitted == null && (hasHandshake || OVER_QUIC.contains(connection.facts().transport()));
    }
    if (!mayFollowHandshake) {
      introduced.complete(Optional.of(Authenticator.NO_CERTIFICATE));
    }
    return mayFollowHandshake;
  }

  @Override
  public void opened(Substream substream) {
    Runnable action;
    synchronized (this) {
      SubstreamHandler handler = admitted;
      if (handler != null) {
        action = () -> handler.opened(substream);
      } else if (authenticator.serves(substream.protocol()) && !hasHandshake) {
        hasHandshake = true;
        action = () -> respond(substream);
      } else if (held.size() < MAX_HELD) {
        held.add(substream);
        action = () -> refuseIfFirst(substream);
      } else {
        action = () -> substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      }
    }
    action.run();
  }

  private void refuseIfFirst(Substream substream) {
    if (substream.id() == 0) {
      introduced.complete(Optional.of(Authenticator.NO_CERTIFICATE));
    }
  }

  private void respond(Substream substream) {
    var unused = substream.closed().thenRun(() -> responded.complete(true));
    var unusedRefusal =
        authenticator
            .respond(substream, () -> proven.complete(Optional.empty()))
            .thenAccept(introduced::complete);
  }

  /** Passes on the held substreams and all later ones. It must run on the connection's loop. */
  void open(SubstreamHandler handler) {
    List<Substream> waiting;
    synchronized (this) {
      admitted = handler;
      waiting = List.copyOf(held);
      held.clear();
    }
    for (Substream substream : waiting) {
      if (isSupported.test(substream.protocol())) {
        handler.opened(substream);
      } else {
        substream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      }
    }
  }
}
