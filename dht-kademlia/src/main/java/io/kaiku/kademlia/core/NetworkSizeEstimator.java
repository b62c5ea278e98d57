package io.kaiku.kademlia.core;

import java.util.ArrayDeque;
import java.util.List;

/**
 * About how many servers a DHT has, as the neighbours of single peers let suppose: the closer they
 * stand, the more there are. The middle of many such guesses counts, so that a few peers that lie
 * about their neighbours, or have made them up, change little.
 */
final class NetworkSizeEstimator {
  /** Older guesses are from when the network was smaller. */
  static final int MOST_GUESSES = 16;

  private final int k;
  private final ArrayDeque<Double> guesses = new ArrayDeque<>(1);

  /** Nothing is known yet; peers name their k nearest neighbours. */
  NetworkSizeEstimator(int k) {
    this.k = k;
  }

  /** Learns from those that are said to be nearest to a peer; few tell nothing. */
  void learn(Contact peer, List<Contact> neighbours) {
    var distances =
        neighbours.stream()
            .filter(neighbour -> !neighbour.peer().equals(peer.peer()))
            .mapToDouble(neighbour -> peer.key().distance(neighbour.key()))
            .sorted()
            .limit(k)
            .toArray();
    if (2 * distances.length >= k && distances[distances.length - 1] > 0) {
      guesses.add((distances.length - 1) / distances[distances.length - 1]);
      if (guesses.size() > MOST_GUESSES) {
        guesses.remove();
      }
    }
  }

  /** How many there are, or 0 if nothing is known. */
  long peers() {
    return Math.round(
        guesses.stream().sorted().skip((guesses.size() - 1) / 2).findFirst().orElse(0.0));
  }
}
