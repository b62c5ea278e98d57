package io.kaiku.discovery.standby.core;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.List;
import java.util.Map;

/** How well it is established that other peers can dial the local peer. */
public enum Reachability {
  /** It cannot be dialed, or that is not known yet. */
  UNKNOWN,
  /**
   * It is in a private network, where AutoNAT runs no tests, and nothing indicates a NAT. That is
   * enough for a DHT server or a seed. Relays have no clients in such a network.
   */
  ASSUMED,
  /** AutoNAT has reached one of its own addresses. */
  CONFIRMED;

  /**
   * Assesses the evidence. An address that was only observed never counts, because many NATs admit
   * only the hosts that run the tests.
   *
   * @param own the listen addresses, and those that are forwarded to the peer
   * @param results the results of AutoNAT
   * @param isTestable whether AutoNAT can be expected to test the peer, because it has dialed a
   *     public address
   * @param isUntranslated whether it has a forwarded address, or a remote peer has observed it at
   *     an IP address on which it listens
   */
  public static Reachability of(
      List<Multiaddr> own,
      Map<Multiaddr, Boolean> results,
      boolean isTestable,
      boolean isUntranslated) {
    if (own.stream().anyMatch(address -> results.getOrDefault(address, false))) {
      return CONFIRMED;
    }
    return results.isEmpty() && !isTestable && isUntranslated ? ASSUMED : UNKNOWN;
  }

  /** Returns whether this is enough to take over a role. */
  public boolean allows(StandbyRole role) {
    return this == CONFIRMED || (this == ASSUMED && role != StandbyRole.RELAY);
  }
}
