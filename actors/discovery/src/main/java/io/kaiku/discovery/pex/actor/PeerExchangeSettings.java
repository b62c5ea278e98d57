package io.kaiku.discovery.pex.actor;

import com.typesafe.config.Config;
import io.kaiku.discovery.pex.core.PeerExchangeConfig;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.node.carrier.Requests;

/**
 * The settings under {@code kaiku.peers}, which {@code reference.conf} documents.
 *
 * @param enabled whether the protocol runs
 * @param exchange the connection target and the limit on known peers
 * @param dataCentre the local data centre label
 * @param requests the timeout and concurrency limits of peer exchange requests
 */
public record PeerExchangeSettings(
    boolean enabled, PeerExchangeConfig exchange, String dataCentre, Requests.Bounds requests) {

  public PeerExchangeSettings {
    PeerMetadata.requireLabel("kaiku.peers.data-centre", dataCentre);
  }

  /**
   * Parses the {@code kaiku.peers} section.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static PeerExchangeSettings parse(Config peers) {
    return new PeerExchangeSettings(
        peers.getBoolean("enabled"),
        new PeerExchangeConfig(peers.getInt("target-degree"), peers.getInt("max-known")),
        peers.getString("data-centre"),
        Requests.Bounds.parse(peers, "kaiku.peers"));
  }

  /** Returns a copy with another data centre label. */
  public PeerExchangeSettings withDataCentre(String label) {
    return new PeerExchangeSettings(enabled, exchange, label, requests);
  }
}
