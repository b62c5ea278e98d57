package io.kaiku.kernel.addr;

/** The network scope from which an address is reachable, judged from the address alone. */
public enum AddressScope {
  /**
   * Reachable only from this host: 127/8, ::1, {@code localhost}, {@code /unix} and {@code
   * /memory}.
   */
  LOOPBACK,
  /**
   * Reachable only on the same link: 169.254/16, fe80::/10, names under {@code .local} and {@code
   * /link}.
   */
  LINK_LOCAL,
  /**
   * Reachable within one site or behind one carrier-grade NAT: RFC 1918, 100.64/10 and fc00::/7.
   */
  PRIVATE,
  /** A globally routable unicast address. */
  PUBLIC,
  /** Reachable through a circuit relay: the address contains {@code /p2p-circuit}. */
  RELAYED,
  /** The wildcard address, 0.0.0.0 or ::. It can be listened on but not dialed. */
  UNSPECIFIED,
  /** A multicast group: 224/4 or ff00::/8. */
  MULTICAST,
  /**
   * Reserved for documentation, benchmarks, tunnels or future use. Such addresses are never dialed.
   */
  RESERVED,
  /** A DNS name, whose scope is unknown until it has been resolved. */
  NAME,
  /**
   * An address in an overlay network: Tor (onion) or I2P (garlic). Names under {@code .onion} and
   * {@code .i2p} count too.
   */
  OVERLAY,
  /** The address contains no network location, for example a bare {@code /p2p/…}. */
  NONE;

  /**
   * Returns whether the scope is {@link #PUBLIC} or {@link #RELAYED}. The path to such an address
   * may include NATs or relays, which can drop a connection silently.
   */
  public boolean isFar() {
    return this == PUBLIC || this == RELAYED;
  }
}
