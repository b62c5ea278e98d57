package io.kaiku.kademlia.core;

import java.util.ArrayDeque;
import java.util.List;

/**
 * Estimates the number of DHT servers from the distances between single peers and their closest
 * neighbours: the smaller the distances, the larger the network. The estimate is the median of
 * recent samples, so a few peers that report false neighbours have little effect.
 */
final class NetworkSizeEstimator {
  /**
   * The number of recent samples that are kept. Older ones are dropped, so that the estimate
   * follows a growing network.
   */
  static final int MAX_SAMPLES = 16;

  private final int k;
  private final ArrayDeque<Double> samples = new ArrayDeque<>(1);

  /** Creates an estimator for a DHT whose peers return their {@code k} closest neighbours. */
  NetworkSizeEstimator(int k) {
    this.k = k;
  }

  /** Adds a sample from a peer's closest neighbours, unless there are fewer than k/2 of them. */
  void addSample(Contact peer, List<Contact> neighbours) {
    var distances =
        neighbours.stream()
            .filter(neighbour -> !neighbour.peer().equals(peer.peer()))
            .mapToDouble(neighbour -> peer.key().distance(neighbour.key()))
            .sorted()
            .limit(k)
            .toArray();
    if (2 * distances.length >= k && distances[distances.length - 1] > 0) {
      samples.add((distances.length - 1) / distances[distances.length - 1]);
      if (samples.size() > MAX_SAMPLES) {
        samples.remove();
      }
    }
  }

  /** Returns the estimated number of servers, or 0 if there is no sample. */
  long estimate() {
    return Math.round(
        samples.stream().sorted().skip((samples.size() - 1) / 2).findFirst().orElse(0.0));
  }
}
