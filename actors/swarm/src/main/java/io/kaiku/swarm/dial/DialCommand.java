package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;

/**
 * An input of the {@link Dialer}: a dial request, or the result of work that a {@link DialEvent}
 * asked for.
 */
public sealed interface DialCommand {
  /**
   * Requests a connection to a target. Joins the dial in progress for that target, if there is one.
   *
   * @param requestId an unused ID chosen by the caller; it is returned in {@link
   *     DialEvent.Succeeded} or {@link DialEvent.Failed}
   * @param addresses candidate addresses in any order; those beyond {@link
   *     DialConfig.Names#maxAddresses} are ignored
   * @param userAddresses the subset of the addresses that the local user supplied; DNS names among
   *     them may resolve to private addresses
   * @param ignoreBackoff whether to dial addresses that are in back-off; set for explicit user
   *     requests
   */
  record Dial(
      long requestId,
      DialTarget target,
      List<Multiaddr> addresses,
      List<Multiaddr> userAddresses,
      boolean ignoreBackoff)
      implements DialCommand {
    public Dial {
      addresses = List.copyOf(addresses);
      userAddresses = List.copyOf(userAddresses);
    }

    /** Creates a request for a peer at addresses learned from other peers. */
    public static Dial peer(long requestId, PeerId peer, List<Multiaddr> addresses) {
      return new Dial(requestId, new DialTarget.Peer(peer), addresses, List.of(), false);
    }

    /**
     * Creates a user's request for one address, ignoring back-off. If the address ends in a peer
     * ID, only that peer is accepted.
     */
    public static Dial address(long requestId, Multiaddr address) {
      return new Dial(requestId, DialTarget.of(address), List.of(address), List.of(address), true);
    }
  }

  /**
   * Withdraws a request, which then gets no result. The dial stops when its last request is
   * withdrawn.
   */
  record Cancel(long requestId) implements DialCommand {}

  /** The successful result of a {@link DialEvent.Resolve}. */
  record Resolved(long lookupId, List<Multiaddr> addresses) implements DialCommand {
    public Resolved {
      addresses = List.copyOf(addresses);
    }
  }

  /** The failure of a {@link DialEvent.Resolve}. */
  record ResolveFailed(long lookupId, String reason) implements DialCommand {}

  /** Reports that an attempt produced a connection, authenticated as {@code remote}. */
  record Established(long attemptId, PeerId remote) implements DialCommand {}

  /**
   * Reports that an attempt failed.
   *
   * @param actual for {@link AttemptError#WRONG_PEER}, the peer found at the address
   */
  record AttemptFailed(long attemptId, AttemptError error, String detail, Optional<PeerId> actual)
      implements DialCommand {

    /** Creates a failure of any kind except {@link AttemptError#WRONG_PEER}. */
    public static AttemptFailed of(long attemptId, AttemptError error, String detail) {
      return new AttemptFailed(attemptId, error, detail, Optional.empty());
    }
  }

  /** Clears the back-off of a target's addresses, for example after a network change. */
  record ClearBackoff(DialTarget target) implements DialCommand {}

  /**
   * Starts the running attempts for a target anew, because they began on a network that is gone.
   */
  record RestartAttempts(DialTarget target) implements DialCommand {}
}
