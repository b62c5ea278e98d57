package io.kaiku.swarm.peers;

import java.util.List;

/**
 * The software that a peer reports through identify.
 *
 * @param agentVersion such as {@code go-libp2p/0.48.0}, or empty if unknown
 * @param protocolVersion such as {@code ipfs/0.1.0}, or empty if unknown
 * @param protocols the protocol IDs that the peer supports, without duplicates
 */
public record Software(String agentVersion, String protocolVersion, List<String> protocols) {
  /** The value for a peer that has not been identified. */
  public static final Software UNKNOWN = new Software("", "", List.of());

  public Software {
    protocols = List.copyOf(protocols);
  }

  Software withProtocols(List<String> newProtocols) {
    return new Software(agentVersion, protocolVersion, newProtocols);
  }

  Software withVersions(String agent, String protocol) {
    return new Software(agent, protocol, protocols);
  }
}
