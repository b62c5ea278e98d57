package io.kaiku.nat.autonat.actor;

import com.typesafe.config.Config;
import io.kaiku.nat.autonat.core.AutonatServer;
import io.kaiku.node.carrier.Requests;

/**
 * How peers find out where they are reached; every value is explained in {@code reference.conf}
 * under {@code kaiku.autonat}.
 *
 * @param asks whether we have others dial us
 * @param serves whether we dial others
 * @param grants of what we do for them
 * @param requests how questions are bounded
 */
public record AutonatSettings(
    boolean asks, boolean serves, AutonatServer.Grants grants, Requests.Bounds requests) {

  /** Checks the values. */
  public AutonatSettings {
    if (grants.perMinute() < 1 || grants.perPeer() < 1 || grants.atOnce() < 1) {
      throw new IllegalArgumentException("kaiku.autonat.serve needs at least 1 dial of each kind");
    }
  }

  /**
   * Reads the settings below {@code kaiku.autonat}.
   *
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static AutonatSettings parse(Config autonat) {
    Config serve = autonat.getConfig("serve");
    return new AutonatSettings(
        autonat.getBoolean("mode"),
        serve.getBoolean("mode"),
        new AutonatServer.Grants(
            serve.getInt("dials-per-minute"),
            serve.getInt("dials-per-minute-and-peer"),
            serve.getInt("dials-at-once"),
            autonat.getBoolean("private-addresses")),
        Requests.Bounds.parse(autonat, "kaiku.autonat"));
  }
}
