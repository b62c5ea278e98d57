package io.kaiku.kernel.belief;

import java.util.Locale;

/**
 * An estimate of the probability that an attempt succeeds, as the distribution Beta(alpha, beta).
 *
 * @param alpha the observed successes plus the prior's share
 * @param beta the observed failures plus the prior's share
 * @param successes the observed successes, discounted by age
 * @param failures the observed failures, discounted by age
 * @param usualMs the average duration of a successful attempt; 0 if none has been observed for this
 *     subject or a more general one
 */
public record Odds(double alpha, double beta, double successes, double failures, double usualMs) {
  /** Returns the probability that the next attempt succeeds. */
  public double mean() {
    return alpha / (alpha + beta);
  }

  /** Returns the lower bound of the 90 % credible interval. */
  public double low() {
    return quantile(0.05);
  }

  /** Returns the upper bound of the 90 % credible interval. */
  public double high() {
    return quantile(0.95);
  }

  private double quantile(double probability) {
    double total = integral(0.5, alpha, beta) + integral(0.5, beta, alpha);
    double x = 0.5;
    for (double step = 0.25; step > 1e-6; step /= 2) {
      double below = x <= 0.5 ? integral(x, alpha, beta) : total - integral(1 - x, beta, alpha);
      x += below < probability * total ? step : -step;
    }
    return x;
  }

  /**
   * Computes the incomplete beta function for x up to 1/2 by its hypergeometric series (DLMF
   * 8.17.8).
   */
  private static double integral(double x, double a, double b) {
    double sum = 0;
    double term = 1;
    for (int n = 0; term > 1e-12 * sum; n++) {
      sum += term;
      term *= x * (a + b + n) / (a + 1 + n);
    }
    return StrictMath.pow(x, a) * StrictMath.pow(1 - x, b) / a * sum;
  }

  /**
   * Returns a summary such as {@code 93 % (90 % interval 71-100 %; 3.0 successes, 0.0 failures)}.
   */
  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%.0f %% (90 %% interval %.0f-%.0f %%; %.1f successes, %.1f failures)",
        100 * mean(),
        100 * low(),
        100 * high(),
        successes,
        failures);
  }
}
