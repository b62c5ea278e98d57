package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.GossipsubConfig.require;

import io.kaiku.kernel.addr.IpPrefix;
import java.util.List;

/**
 * How peers are scored (gossipsub v1.1, "Peer Scoring"); {@code reference.conf} explains each
 * value.
 *
 * @param topic for topics without weights of their own
 * @param topicCap the most that all topics together add
 * @param colocation P6, of the peers at one IP address
 * @param allowed addresses that P6 leaves alone
 * @param behaviour P7
 * @param retainMs how long the faults of a peer outlive its connection
 * @param opportunisticMs between two looks for better peers than those of a mesh
 */
public record ScoreParams(
    Thresholds thresholds,
    TopicScoreParams topic,
    double topicCap,
    Term colocation,
    List<IpPrefix> allowed,
    Term behaviour,
    long retainMs,
    long opportunisticMs) {
  public ScoreParams {
    require(topicCap >= 0, "0 <= topicCap", topicCap);
    require(
        colocation.weight <= 0 && behaviour.weight <= 0,
        "weights <= 0 for colocation and behaviour",
        colocation.weight,
        behaviour.weight);
  }

  /** Scores below which a peer is not trusted with something ("Score Thresholds"). */
  public record Thresholds(
      double gossip, double publish, double graylist, double acceptPx, double opportunisticGraft) {
    public Thresholds {
      require(
          graylist <= publish && publish <= gossip && gossip <= 0 && acceptPx >= 0,
          "graylist <= publish <= gossip <= 0 <= acceptPx",
          graylist,
          publish,
          gossip,
          acceptPx);
    }
  }

  /**
   * One term of the score.
   *
   * @param bound the cap of a reward, or the threshold of a penalty
   * @param decay what its counter is multiplied by each second
   */
  public record Term(double weight, double bound, double decay) {
    private static final double NOTHING = 0.01;

    public Term {
      require(
          Double.isFinite(weight) && bound >= 0 && decay > 0 && decay <= 1,
          "a finite weight, a cap or threshold >= 0, and 0 < decay <= 1",
          weight,
          bound,
          decay);
    }

    double reward(double counter) {
      return weight * Math.min(counter, bound);
    }

    double penalty(double counter) {
      return counter <= bound ? 0 : weight * (counter - bound) * (counter - bound);
    }

    double decayed(double counter, long seconds) {
      double left = counter * (seconds == 1 ? decay : StrictMath.pow(decay, (double) seconds));
      return left < NOTHING ? 0 : left;
    }
  }

  /**
   * P1 to P4 of a topic.
   *
   * @param meshDeliveriesCap the most that the counter of P3 holds
   * @param activationMs how long a peer is in the mesh before P3 counts
   * @param windowMs how long after the first copy another still counts for P3
   */
  public record TopicScoreParams(
      double weight,
      Term timeInMesh,
      Term firstDeliveries,
      Term meshDeliveries,
      double meshDeliveriesCap,
      long activationMs,
      long windowMs,
      Term meshFailures,
      Term invalid) {
    public TopicScoreParams {
      require(
          weight >= 0 && timeInMesh.weight >= 0 && firstDeliveries.weight >= 0,
          "weights >= 0 for a topic, time in mesh and first deliveries",
          weight,
          timeInMesh.weight,
          firstDeliveries.weight);
      require(
          meshDeliveries.weight <= 0 && meshFailures.weight <= 0 && invalid.weight <= 0,
          "weights <= 0 for mesh deliveries, mesh failures and invalid messages",
          meshDeliveries.weight,
          meshFailures.weight,
          invalid.weight);
      require(
          meshDeliveries.bound <= meshDeliveriesCap,
          "threshold <= cap of mesh deliveries",
          meshDeliveries.bound,
          meshDeliveriesCap);
    }

    /** Whether P3 is in force, for which copies count, too. */
    public boolean expectsDeliveries() {
      return meshDeliveries.bound > 0;
    }
  }
}
