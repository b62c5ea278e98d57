package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;

/**
 * How a peer is dialed. Each method has the default behaviour; an application overrides those that
 * it wants otherwise. They are called on threads of the peer, so they must be quick and
 * thread-safe.
 */
public interface DialPolicy {
  /** Ranks by beliefs. */
  DialPolicy DEFAULT = new DialPolicy() {};

  /** Ranks by the fixed rules of go-libp2p, whatever was learnt. */
  DialPolicy FIXED =
      new DialPolicy() {
        @Override
        public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
          return DialPlan.rank(candidates.keySet());
        }
      };

  /**
   * Where a peer is dialed; names among it are looked up afterwards.
   *
   * @param known what the peerstore has, perhaps nothing
   */
  default List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
    return known;
  }

  /**
   * When each address is tried; those that are left out are not. An address is tried earlier if all
   * before it have failed.
   *
   * @param candidates each with the odds that a dial of it succeeds
   */
  default List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
    return DialPlan.byOdds(candidates);
  }

  /**
   * Whether an address that is due may be tried beside others of the same peer; else it waits until
   * one of them fails. The limits of {@code kaiku.swarm.dial} hold in any case.
   */
  default boolean admits(Multiaddr next, List<Multiaddr> underWay) {
    return true;
  }

  /**
   * What a connection to this address is worth. The first success answers the caller. Attempts of
   * more merit go on, the others are cancelled, and of several direct connections new substreams
   * take that of most merit. By default local ones have 2, public ones 1, relayed ones 0.
   */
  default int merit(Multiaddr address) {
    return address.scope() == AddressScope.RELAYED ? 0 : DialPlan.isLocal(address) ? 2 : 1;
  }
}
