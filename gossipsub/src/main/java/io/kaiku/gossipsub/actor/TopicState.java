package io.kaiku.gossipsub.actor;

import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * A snapshot of a topic.
 *
 * @param joined whether this peer has joined the topic
 * @param peers the connected subscribers
 * @param meshPeers the subscribers in the mesh
 * @param partialPeers the subscribers that exchange partial messages with this peer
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

  /** Returns the state of a topic that is not joined and has no subscribers. */
  static TopicState empty(String topic) {
    return new TopicState(topic, false, List.of(), List.of(), List.of());
  }
}
