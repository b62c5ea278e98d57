package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.GossipsubConfig.require;

import io.kaiku.kernel.addr.IpPrefix;
import java.util.List;

/**
 * The parameters of peer scoring (gossipsub v1.1, "Peer Scoring"); {@code reference.conf} explains
 * each value.
 *
 * @param topic the parameters of topics that have none of their own
 * @param topicCap the cap on the rewards of all topics together
 * @param colocation P6, for peers that share an IP address
 * @param allowed the addresses that are exempt from P6
 * @param behaviour P7
 * @param retainMs how long the penalties of a disconnected peer are retained
 * @param opportunisticMs the interval of opportunistic grafting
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

  /** The scores below which a peer loses a privilege (gossipsub v1.1, "Score Thresholds"). */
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
   * @param decay the factor by which the term's counter is multiplied each second
   */
  public record Term(double weight, double bound, double decay) {
    private static final double DECAY_TO_ZERO = 0.01;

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
      double remaining = counter * (seconds == 1 ? decay : StrictMath.pow(decay, (double) seconds));
      return remaining < DECAY_TO_ZERO ? 0 : remaining;
    }
  }

  /**
   * The parameters of P1 to P4 for a topic.
   *
   * @param meshDeliveriesCap the cap of the P3 counter
   * @param activationMs how long a peer is in the mesh before P3 applies
   * @param windowMs how long after the first delivery a copy still counts towards P3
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

    /** Returns whether P3 is enabled, in which case duplicates count as deliveries. */
    public boolean expectsDeliveries() {
      return meshDeliveries.bound > 0;
    }
  }
}
