package io.kaiku.gossipsub.actor;

import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * A topic at one moment.
 *
 * @param joined whether we take part in it
 * @param peers connected peers that subscribe to it
 * @param meshPeers those of them with whom we exchange its messages in full
 * @param partialPeers those of them with whom we exchange partial messages
 */
public record TopicState(
    String topic,
    boolean joined,
    List<PeerId> peers,
    List<PeerId> meshPeers,
    List<PeerId> partialPeers) {
  public TopicState {
    peers = List.copyOf(peers);
    meshPeers = List.copyOf(meshPeers);
  }

  /** A topic that we have not joined and without peers. */
  static TopicState empty(String topic) {
    return new TopicState(topic, false, List.of(), List.of(), List.of());
  }
}
