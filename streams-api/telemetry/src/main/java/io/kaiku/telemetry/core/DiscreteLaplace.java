package io.kaiku.telemetry.core;

import java.util.random.RandomGenerator;

/**
 * The discrete Laplace distribution, in which the probability of k is proportional to exp(-|k| /
 * scale). The scale is the quotient of two positive integers.
 *
 * <p>Sampling is exact and uses integers only, because rounding errors would break differential
 * privacy. It follows algorithms 1 and 2 of Canonne, Kamath and Steinke, "The Discrete Gaussian for
 * Differential Privacy" (2020).
 */
public record DiscreteLaplace(long numerator, long denominator) {

  long sample(RandomGenerator random) {
    while (true) {
      long fraction = random.nextLong(numerator);
      if (!bernoulliExp(fraction, numerator, random)) {
        continue;
      }
      long whole = 0;
      while (bernoulliExp(1, 1, random)) {
        whole++;
      }
      long magnitude = (fraction + whole * numerator) / denominator;
      boolean negative = random.nextBoolean();
      if (!negative || magnitude != 0) { // otherwise zero would be drawn twice as often
        return negative ? -magnitude : magnitude;
      }
    }
  }

  /** Returns true with the probability exp(-x / y), for x from 0 to y. */
  private static boolean bernoulliExp(long x, long y, RandomGenerator random) {
    long trial = 1;
    while (random.nextLong(y * trial) < x) {
      trial++;
    }
    return trial % 2 == 1;
  }

  /** Returns the least bound that the sum of two samples keeps with at least this probability. */
  public long boundOfTwo(double probability) {
    double q = Math.exp(-(double) denominator / numerator);
    double normaliser = Math.pow((1 - q) / (1 + q), 2);
    double offset = (1 + q * q) / (1 - q * q);
    double within = normaliser * offset;
    long bound = 0;
    while (within < probability) {
      bound++;
      within += 2 * normaliser * Math.pow(q, (double) bound) * ((double) bound + offset);
    }
    return bound;
  }

  /** Returns a bound that the sum of two samples exceeds with a probability below 2^-128. */
  long limitOfTwo() {
    return Math.ceilDiv(100 * numerator, denominator);
  }
}
