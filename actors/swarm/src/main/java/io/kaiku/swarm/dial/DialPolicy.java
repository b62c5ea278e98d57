package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;

/**
 * Customises how a peer is dialed. Every method has a default, so an application overrides only
 * what it needs. For example, to take addresses from a service registry:
 *
 * <pre>{@code
 * Peer.builder().dialPolicy(new DialPolicy() {
 *   public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
 *     return registry.cachedAddressesOf(peer);
 *   }
 * });
 * }</pre>
 *
 * <p>The methods are called on the peer's internal threads. They must be thread-safe and must not
 * block.
 */
public interface DialPolicy {
  /** Ranks addresses by the success probabilities learned from earlier dials. */
  DialPolicy DEFAULT = new DialPolicy() {};

  /** Ranks addresses by go-libp2p's fixed rules, ignoring earlier results. */
  DialPolicy FIXED =
      new DialPolicy() {
        @Override
        public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
          return DialPlan.rank(candidates.keySet());
        }
      };

  /**
   * Returns the addresses at which to dial a peer. DNS names among them are resolved afterwards.
   *
   * @param known the peer's addresses in the peerstore; may be empty
   */
  default List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
    return known;
  }

  /**
   * Returns the delay after which each address is dialed. Omitted addresses are not dialed. An
   * address starts early if all addresses before it have failed.
   *
   * @param candidates each address with its estimated probability of success
   */
  default List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
    return DialPlan.rankByOdds(candidates);
  }

  /**
   * Returns whether an address that is due may be dialed while other attempts to the same peer are
   * in flight. If not, it waits until one of them fails. The limits in {@code kaiku.swarm.dial}
   * always apply.
   */
  default boolean admits(Multiaddr next, List<Multiaddr> inFlight) {
    return true;
  }

  /**
   * Returns the preference for a connection to this address; higher is better. The first successful
   * attempt completes the dial. Attempts with a higher preference then continue, and the rest are
   * cancelled. Among several direct connections, new substreams use the one with the highest
   * preference. The default is 2 for local, 1 for public and 0 for relayed addresses.
   */
  default int merit(Multiaddr address) {
    return address.scope() == AddressScope.RELAYED ? 0 : DialPlan.isLocal(address) ? 2 : 1;
  }
}
