package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.Score;
import io.kaiku.kernel.id.PeerId;
import java.util.Map;

/** The gossipsub router of a peer, as far as it is not about one topic. Thread-safe. */
public final class Router {
  private final PubSub pubSub;

  Router(PubSub pubSub) {
    this.pubSub = pubSub;
  }

  /** The scores of connected peers at the last heartbeat; who is missing has zero. */
  public Map<PeerId, Score> scores() {
    return pubSub.scores();
  }

  /**
   * Adds what the application thinks of a peer to its score, until it is rated anew; zero takes it
   * back. Below zero a peer is in no mesh, and below {@code
   * kaiku.gossipsub.score.thresholds.graylist} its messages are not read.
   */
  public void rate(PeerId peer, double score) {
    pubSub.setAppScore(peer, score);
  }

  /** How many copies have come of messages that were here already. */
  public long duplicates() {
    return pubSub.duplicates();
  }
}
