package io.kaiku.swarm.peers;

import io.kaiku.kernel.addr.Multiaddr;

/**
 * An address of a peer in the peerstore.
 *
 * @param address the address without a trailing peer ID
 * @param provenance the most trusted source from which it was learned
 * @param expiresAtMs when it expires unless the peer is connected, or {@link #NEVER}
 */
public record KnownAddress(Multiaddr address, Provenance provenance, long expiresAtMs) {
  /** The expiry time of an address that is kept until it is removed. */
  public static final long NEVER = Long.MAX_VALUE;

  boolean isExpired(long nowMs) {
    return expiresAtMs != NEVER && nowMs - expiresAtMs >= 0;
  }

  /**
   * Merges two records of one address, keeping the more trusted provenance and the later expiry.
   */
  KnownAddress mergedWith(KnownAddress other) {
    Provenance better = provenance.compareTo(other.provenance) >= 0 ? provenance : other.provenance;
    return new KnownAddress(address, better, later(expiresAtMs, other.expiresAtMs));
  }

  KnownAddress extendedTo(long timeMs) {
    return new KnownAddress(address, provenance, later(expiresAtMs, timeMs));
  }

  private static long later(long one, long other) {
    if (one == NEVER || other == NEVER) {
      return NEVER;
    }
    return one - other >= 0 ? one : other;
  }
}
