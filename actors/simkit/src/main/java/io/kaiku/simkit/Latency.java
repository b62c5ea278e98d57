package io.kaiku.simkit;

import java.util.random.RandomGenerator;

/**
 * A model of the network delay between two simulated peers, which are identified by their indexes.
 */
@FunctionalInterface
public interface Latency {
  /** Returns the one-way delay of one message in milliseconds. Must not be negative. */
  long delayMs(int fromPeer, int toPeer, RandomGenerator random);

  /** Returns a model with the same delay for every message. */
  static Latency constant(long delayMs) {
    return uniform(delayMs, delayMs);
  }

  /**
   * Returns a model whose delays are uniformly distributed between the bounds, inclusive.
   *
   * @throws IllegalArgumentException unless {@code 0 <= minMs <= maxMs}
   */
  static Latency uniform(long minMs, long maxMs) {
    if (minMs < 0 || maxMs < minMs) {
      throw new IllegalArgumentException(
          "expected 0 <= minMs <= maxMs, not " + minMs + ", " + maxMs);
    }
    return (from, to, random) ->
        minMs == maxMs ? minMs : minMs + random.nextLong(maxMs - minMs + 1);
  }
}
