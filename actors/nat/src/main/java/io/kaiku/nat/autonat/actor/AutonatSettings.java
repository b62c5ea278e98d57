package io.kaiku.nat.autonat.actor;

import com.typesafe.config.Config;
import io.kaiku.nat.autonat.core.AutonatServer;
import io.kaiku.node.carrier.Requests;

/**
 * The settings of the AutoNAT client and server. {@code reference.conf} explains them under {@code
 * kaiku.autonat}.
 */
public record AutonatSettings(
    boolean clientEnabled,
    boolean serverEnabled,
    boolean allowPrivate,
    AutonatServer.RateLimits rateLimits,
    Requests.Bounds requests) {

  /** Validates the values. */
  public AutonatSettings {
    if (rateLimits.perMinute() < 1
        || rateLimits.perMinutePerPeer() < 1
        || rateLimits.concurrentPerPeer() < 1) {
      throw new IllegalArgumentException(
          "kaiku.autonat.serve: dials-per-minute, dials-per-minute-per-peer and"
              + " max-concurrent-dials-per-peer must be positive");
    }
  }

  /**
   * Parses the settings below {@code kaiku.autonat}.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static AutonatSettings parse(Config autonat) {
    Config serve = autonat.getConfig("serve");
    return new AutonatSettings(
        autonat.getBoolean("client.enabled"),
        serve.getBoolean("enabled"),
        autonat.getBoolean("private-addresses"),
        new AutonatServer.RateLimits(
            serve.getInt("dials-per-minute"),
            serve.getInt("dials-per-minute-per-peer"),
            serve.getInt("max-concurrent-dials-per-peer")),
        Requests.Bounds.parse(autonat, "kaiku.autonat"));
  }
}
