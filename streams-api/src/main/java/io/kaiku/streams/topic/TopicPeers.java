package io.kaiku.streams.topic;

import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * A snapshot of the peers of a topic.
 *
 * @param joined whether this peer has joined the topic
 * @param peers the connected peers that subscribe to it
 * @param mesh those of them in this peer's mesh, with which it exchanges full messages
 */
public record TopicPeers(boolean joined, List<PeerId> peers, List<PeerId> mesh) {
  /** Copies the lists. */
  public TopicPeers {
    peers = List.copyOf(peers);
    mesh = List.copyOf(mesh);
  }
}
