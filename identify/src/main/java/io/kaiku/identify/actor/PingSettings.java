package io.kaiku.identify.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.node.carrier.PeerQuota;

/**
 * The settings under {@code kaiku.ping}, which {@code reference.conf} documents.
 *
 * @param timeoutMs how long to wait for the response to one ping
 * @param idleTimeoutMs how long an inbound ping stream may be idle
 * @param inbound the limits on concurrent inbound ping streams
 */
public record PingSettings(long timeoutMs, long idleTimeoutMs, PeerQuota.Bounds inbound) {
  public PingSettings {
    if (timeoutMs < 1 || idleTimeoutMs < 1) {
      throw new IllegalArgumentException(
          "kaiku.ping.timeout and kaiku.ping.serve.idle-timeout must be positive");
    }
  }

  /** Loads the defaults, overridden by {@code application.conf} and system properties. */
  public static PingSettings load() {
    return parse(ConfigFactory.load().getConfig("kaiku.ping"));
  }

  /**
   * Parses the {@code kaiku.ping} section.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static PingSettings parse(Config ping) {
    return new PingSettings(
        ping.getDuration("timeout").toMillis(),
        ping.getDuration("serve.idle-timeout").toMillis(),
        PeerQuota.Bounds.parse(ping, "kaiku.ping"));
  }
}
