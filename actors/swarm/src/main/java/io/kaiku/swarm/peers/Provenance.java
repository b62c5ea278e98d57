package io.kaiku.swarm.peers;

/** The source of an address, ordered from least to most trusted. */
public enum Provenance {
  /** A third party reported the address, without the peer's signature. */
  PEER_EXCHANGE,
  /** The peer reported the address through identify, or in an offer that it has signed. */
  IDENTIFY,
  /**
   * The address is in a peer record that the peer signed (libp2p RFC 0003), whichever peer
   * forwarded it.
   */
  SIGNED_RECORD,
  /** The peer was dialed successfully at this address. */
  CONNECTION,
  /**
   * The address is a configured seed (bootstrap) address. It never expires, and its peer is never
   * evicted.
   */
  SEED,
  /** The local user supplied the address. It never expires, and its peer is never evicted. */
  USER;

  /** Returns whether the address has a local source, and is therefore exempt from limits. */
  public boolean isLocal() {
    return this == SEED || this == USER;
  }

  /** Returns whether a newer signed record of the peer supersedes an address from this source. */
  boolean isClaim() {
    return compareTo(SIGNED_RECORD) <= 0;
  }

  /** Returns whether an address from this source may evict one from the other source. */
  boolean mayReplace(Provenance other) {
    return compareTo(other) >= 0 && !other.isLocal();
  }
}
