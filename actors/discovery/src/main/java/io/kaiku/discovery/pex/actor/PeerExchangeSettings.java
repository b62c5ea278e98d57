package io.kaiku.discovery.pex.actor;

import com.typesafe.config.Config;
import io.kaiku.discovery.pex.core.PeerExchangeConfig;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.node.carrier.Requests;

/**
 * How peer exchange behaves; every value is explained in {@code reference.conf} under {@code
 * kaiku.peers}.
 *
 * @param exchange how many peers to know and to keep
 * @param dataCentre our own label
 * @param requests how exchanges are bounded
 */
public record PeerExchangeSettings(
    PeerExchangeConfig exchange, String dataCentre, Requests.Bounds requests) {

  /** Checks the label. */
  public PeerExchangeSettings {
    PeerMetadata.requireLabel("kaiku.peers.data-centre", dataCentre);
  }

  /**
   * Reads the settings below {@code kaiku.peers}.
   *
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static PeerExchangeSettings parse(Config peers) {
    return new PeerExchangeSettings(
        new PeerExchangeConfig(peers.getInt("target-degree"), peers.getInt("max-known")),
        peers.getString("data-centre"),
        Requests.Bounds.parse(peers, "kaiku.peers"));
  }

  /** The same in this data centre. */
  public PeerExchangeSettings withDataCentre(String label) {
    return new PeerExchangeSettings(exchange, label, requests);
  }
}
