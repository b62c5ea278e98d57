package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * An output of the {@link Dialer}: I/O for the dialer's actor to perform, or the result of dial
 * requests.
 */
public sealed interface DialEvent {
  /**
   * Resolve a DNS address by one step, and reply with {@link DialCommand.Resolved} or {@link
   * DialCommand.ResolveFailed}. The dialer requests another lookup for each result that is itself a
   * name.
   *
   * @param name the address as supplied, including any trailing peer ID
   * @param maxAddresses maximum useful results; further ones are ignored
   */
  record Resolve(long lookupId, Multiaddr name, int maxAddresses) implements DialEvent {}

  /**
   * Dial one address, and reply with {@link DialCommand.Established} or {@link
   * DialCommand.AttemptFailed}.
   *
   * @param address the address without a trailing peer ID
   * @param expected the required remote peer ID, if known
   */
  record StartAttempt(long attemptId, Multiaddr address, Optional<PeerId> expected)
      implements DialEvent {}

  /**
   * Cancel an attempt. If it still produces a connection, report it as usual; {@link
   * CloseConnection} follows.
   */
  record StopAttempt(long attemptId) implements DialEvent {}

  /** Close the connection of an attempt, because it arrived too late or reached the wrong peer. */
  record CloseConnection(long attemptId) implements DialEvent {}

  /**
   * Keep the connection of an attempt as an additional connection to the peer. Either {@link
   * DialPolicy#merit} prefers its address to that of the attempt that succeeded first, or it raced
   * with an inbound connection. In a simultaneous dial, both peers could lose their only connection
   * if each closed its own.
   */
  record KeepConnection(long attemptId, PeerId peer) implements DialEvent {}

  /**
   * The requests are connected to their peer.
   *
   * @param attemptId the winning attempt, or empty if another connection to the peer satisfied them
   */
  record Succeeded(List<Long> requestIds, PeerId peer, OptionalLong attemptId)
      implements DialEvent {
    public Succeeded {
      requestIds = List.copyOf(requestIds);
    }
  }

  /** The requests have failed. */
  record Failed(List<Long> requestIds, DialFailure failure) implements DialEvent {
    public Failed {
      requestIds = List.copyOf(requestIds);
    }
  }

  /**
   * A different peer was found at an address of {@code expected}. The address is invalid for that
   * peer, but may be valid for other peers.
   */
  record WrongPeer(PeerId expected, Multiaddr address, Optional<PeerId> actual)
      implements DialEvent {}
}
