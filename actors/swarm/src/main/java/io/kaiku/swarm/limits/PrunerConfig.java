package io.kaiku.swarm.limits;

import java.time.Duration;

/**
 * Watermarks for closing surplus connections, as in go-libp2p's connection manager.
 *
 * @param low the number of connections that pruning leaves open
 * @param high the number of connections above which pruning starts
 * @param grace the minimum age of a connection before it can be pruned
 * @param silence the minimum time between two pruning rounds
 */
public record PrunerConfig(int low, int high, Duration grace, Duration silence) {
  private static final int MAX_HIGH = 4_000;

  public PrunerConfig {
    require(low >= 0 && low <= high, "low", "0 to high", low);
    require(!grace.isNegative(), "grace", "not negative", grace);
    require(silence.isPositive(), "prune-interval", "positive", silence);
  }

  /**
   * Returns the default high watermark for a hard connection limit: three quarters of it, so that
   * pruning makes room before new connections are refused, and at most 4,000.
   */
  public static int highFor(int maxConnections) {
    return Math.min(MAX_HIGH, maxConnections - maxConnections / 4);
  }

  /** Returns the default low watermark: four fifths of the high one. */
  public static int lowFor(int high) {
    return high - high / 5;
  }

  private static void require(boolean condition, String key, String rule, Object value) {
    if (!condition) {
      throw new IllegalArgumentException(
          "kaiku.swarm.connections." + key + " must be " + rule + ", not " + value);
    }
  }
}
