package io.kaiku.kernel.belief;

import java.util.Locale;

/**
 * How likely a try is to succeed: the distribution Beta(alpha, beta) of its rate of success.
 *
 * @param successes own evidence in it, discounted by age; the rest of alpha is the prior
 * @param failures the same for beta
 * @param usualMs how long a success takes; 0 if there was none, here or in a like case
 */
public record Odds(double alpha, double beta, double successes, double failures, double usualMs) {
  /** The probability that the next try succeeds. */
  public double mean() {
    return alpha / (alpha + beta);
  }

  /** The lower end of the 90 % interval. */
  public double low() {
    return quantile(0.05);
  }

  /** The upper end of the 90 % interval. */
  public double high() {
    return quantile(0.95);
  }

  private double quantile(double share) {
    double whole = integral(0.5, alpha, beta) + integral(0.5, beta, alpha);
    double x = 0.5;
    for (double step = 0.25; step > 1e-6; step /= 2) {
      double below = x <= 0.5 ? integral(x, alpha, beta) : whole - integral(1 - x, beta, alpha);
      x += below < share * whole ? step : -step;
    }
    return x;
  }

  /** The incomplete beta function for x up to 1/2, by its hypergeometric series (DLMF 8.17.8). */
  private static double integral(double x, double a, double b) {
    double sum = 0;
    double term = 1;
    for (int n = 0; term > 1e-12 * sum; n++) {
      sum += term;
      term *= x * (a + b + n) / (a + 1 + n);
    }
    return StrictMath.pow(x, a) * StrictMath.pow(1 - x, b) / a * sum;
  }

  /** Such as {@code 93 % (90 % interval 71-100 %; 3.0 successes, 0.0 failures)}. */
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
