package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** What a {@link Dialer} tells its shell: work to do, and answers to tickets. */
public sealed interface DialEvent {
  /**
   * Look a name up, one step; answer with {@link DialCommand.Resolved} or {@link
   * DialCommand.ResolveFailed}. Addresses that are names again are asked for in their turn.
   *
   * @param name as it was given, with the peer at its end if it was there
   * @param maxAddresses how many addresses are of use; more are ignored
   */
  record Resolve(long lookupId, Multiaddr name, int maxAddresses) implements DialEvent {}

  /** The name is no longer of interest; an answer may come or not. */
  record StopResolving(long lookupId) implements DialEvent {}

  /**
   * Dial one address; answer with {@link DialCommand.Established} or {@link
   * DialCommand.AttemptFailed}.
   *
   * @param address without the peer at its end
   * @param expected who must answer
   */
  record StartAttempt(long attemptId, Multiaddr address, Optional<PeerId> expected)
      implements DialEvent {}

  /**
   * Cancel the attempt. If its connection is established nevertheless, say so as usual: {@link
   * CloseConnection} follows.
   */
  record StopAttempt(long attemptId) implements DialEvent {}

  /** Close the connection of this attempt: it came too late or leads to the wrong peer. */
  record CloseConnection(long attemptId) implements DialEvent {}

  /**
   * Keep the connection of this attempt as one more to the peer: it has more merit than the one
   * that won, or another came in while it was being established, and closing it might close both
   * ends' only one.
   */
  record KeepConnection(long attemptId, PeerId peer) implements DialEvent {}

  /**
   * The tickets have their peer.
   *
   * @param attemptId the attempt that won; empty if a connection came in meanwhile
   */
  record Succeeded(List<Long> requestIds, PeerId peer, OptionalLong attemptId)
      implements DialEvent {
    public Succeeded {
      requestIds = List.copyOf(requestIds);
    }
  }

  /** The tickets have failed. */
  record Failed(List<Long> requestIds, DialFailure failure) implements DialEvent {
    public Failed {
      requestIds = List.copyOf(requestIds);
    }
  }

  /**
   * Another peer answered at an address of this one: it is not an address of this peer, though it
   * may be one of others.
   */
  record WrongPeer(PeerId expected, Multiaddr address, Optional<PeerId> actual)
      implements DialEvent {}
}
