package io.kaiku.simkit;

import java.util.random.RandomGenerator;

/** Defines the initial connections between the peers of a {@link SimNetwork}. */
@FunctionalInterface
public interface Topology {
  /** Receives the connections of a topology, as peer indexes. Duplicate connections are ignored. */
  @FunctionalInterface
  interface Edges {
    void connect(int dialer, int listener);
  }

  /** Passes each connection of a network with {@code peers} peers to {@code edges}. */
  void edges(int peers, RandomGenerator random, Edges edges);

  /** Returns a full mesh, in which each peer dials all peers with a lower index. */
  static Topology full() {
    return (peers, random, edges) -> {
      for (int dialer = 1; dialer < peers; dialer++) {
        for (int listener = 0; listener < dialer; listener++) {
          edges.connect(dialer, listener);
        }
      }
    };
  }

  /** Returns a line, in which each peer dials the peer with the preceding index. */
  static Topology line() {
    return (peers, random, edges) -> {
      for (int dialer = 1; dialer < peers; dialer++) {
        edges.connect(dialer, dialer - 1);
      }
    };
  }

  /** Returns a star, in which all other peers dial peer 0. */
  static Topology star() {
    return (peers, random, edges) -> {
      for (int dialer = 1; dialer < peers; dialer++) {
        edges.connect(dialer, 0);
      }
    };
  }

  /**
   * Returns a connected random graph that is the union of {@code degree / 2} random rings. Each
   * peer dials about half of its neighbours.
   *
   * @param degree the number of connections per peer, unless rings share an edge
   * @throws IllegalArgumentException if the degree is odd or less than 2
   */
  static Topology randomRegular(int degree) {
    if (degree < 2 || degree % 2 != 0) {
      throw new IllegalArgumentException("degree must be even and at least 2, not " + degree);
    }
    return (peers, random, edges) -> {
      for (int ring = 0; ring < degree / 2; ring++) {
        int[] order = permutation(peers, random);
        for (int i = 0; i < peers; i++) {
          if (order[i] != order[(i + 1) % peers]) {
            edges.connect(order[i], order[(i + 1) % peers]);
          }
        }
      }
    };
  }

  private static int[] permutation(int size, RandomGenerator random) {
    int[] order = new int[size];
    for (int i = 0; i < size; i++) {
      int j = random.nextInt(i + 1);
      order[i] = order[j];
      order[j] = i;
    }
    return order;
  }
}
