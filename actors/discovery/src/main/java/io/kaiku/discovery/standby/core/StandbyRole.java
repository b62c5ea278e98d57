package io.kaiku.discovery.standby.core;

import java.util.Locale;

/** A role that a standby can take over. */
public enum StandbyRole {
  RELAY(1, "relay"),
  DHT(2, "DHT server"),
  SEED(3, "seed");

  /** The number of the role on the wire. */
  final int code;

  private final String server;

  StandbyRole(int code, String server) {
    this.code = code;
    this.server = server;
  }

  /** Returns the name of the role in settings and metrics. */
  public String key() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns what a peer with this role is called in a sentence. */
  public String server() {
    return server;
  }
}
