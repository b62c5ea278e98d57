package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.kernel.id.PeerId;
import java.util.Map;

/** The state of a peer's gossipsub router that is not specific to a topic. Thread-safe. */
public final class Router {
  private final PubSub pubSub;

  Router(PubSub pubSub) {
    this.pubSub = pubSub;
  }

  /**
   * Returns the scores of connected peers at the last heartbeat. Peers with a score of zero are
   * omitted.
   */
  public Map<PeerId, Score> scores() {
    return pubSub.scores();
  }

  /**
   * Sets the application-specific score of a peer (P5 in gossipsub v1.1), which is added to its
   * total until it is set again. Zero removes it.
   *
   * <p>A peer with a negative total is pruned from all meshes. Below {@code
   * kaiku.gossipsub.score.thresholds.graylist}, its messages are ignored.
   *
   * @throws IllegalArgumentException if the score is not finite
   */
  public void rate(PeerId peer, double score) {
    pubSub.setAppScore(peer, score);
  }

  /** Returns the number of duplicate messages received since the peer started. */
  public long duplicates() {
    return pubSub.duplicates();
  }
}
