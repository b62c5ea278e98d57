package io.kaiku.identify.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.identify.core.IdentifyReader;
import io.kaiku.node.carrier.Requests;

/**
 * The settings under {@code kaiku.identify}, which {@code reference.conf} documents.
 *
 * @param protocolVersion the protocol family, by convention {@code ipfs/0.1.0}
 * @param agentVersion the name and version of the implementation
 * @param sharesAddresses whether the local addresses and the signed peer record are sent
 * @param requests the timeout and concurrency limits of queries and pushes
 */
public record IdentifySettings(
    String protocolVersion,
    String agentVersion,
    boolean sharesAddresses,
    Requests.Bounds requests) {

  public IdentifySettings {
    IdentifyReader.requireVersion("kaiku.identify.protocol-version", protocolVersion);
    IdentifyReader.requireVersion("kaiku.identify.agent-version", agentVersion);
  }

  /** Loads the defaults, overridden by {@code application.conf} and system properties. */
  public static IdentifySettings load() {
    return parse(ConfigFactory.load().getConfig("kaiku.identify"));
  }

  /**
   * Parses the {@code kaiku.identify} section.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static IdentifySettings parse(Config identify) {
    return new IdentifySettings(
        identify.getString("protocol-version"),
        identify.getString("agent-version"),
        identify.getBoolean("share-addresses"),
        Requests.Bounds.parse(identify, "kaiku.identify"));
  }
}
