package io.kaiku.swarm.limits;

import java.util.Locale;

/** The kinds of scope in which resources are counted and limited. */
public enum ScopeKind {
  /** The whole local peer. */
  SYSTEM,
  /** Connections whose handshake is not complete. Substreams are not counted in this scope. */
  TRANSIENT,
  /** All connections of one remote peer. */
  PEER,
  /** All substreams of one protocol. */
  PROTOCOL,
  /** All substreams of one protocol with one remote peer. */
  PROTOCOL_PEER,
  /** One connection. */
  CONNECTION;

  /** Returns this kind's segment in the settings key {@code kaiku.swarm.limits.<key>}. */
  public String key() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
