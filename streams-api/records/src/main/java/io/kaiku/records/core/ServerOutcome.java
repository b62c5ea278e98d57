package io.kaiku.records.core;

/** The result of a request to one server. The last two are never sent. */
public enum ServerOutcome {
  OK,
  /** The server has a newer entry in the slot. */
  SUPERSEDED,
  /** The server has rejected an entry as invalid, or its response was invalid. */
  INVALID,
  /** By the server's clock the entry is expired or too far ahead, or the two clocks differ. */
  CLOCK_SKEW,
  FULL,
  RATE_LIMITED,
  NO_RESPONSE,
  /** The DHT server does not support the protocol. */
  UNSUPPORTED
}
