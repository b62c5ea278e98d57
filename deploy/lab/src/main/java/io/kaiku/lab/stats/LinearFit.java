package io.kaiku.lab.stats;

import io.kaiku.app.cli.JsonFields;
import java.util.Arrays;

/** A least-squares linear regression. */
public final class LinearFit {
  /**
   * The 97.5 % quantiles of Student's t distribution, from one degree of freedom on. The last is
   * also used for more, which widens an interval by at most 7 %.
   */
  private static final double[] T_QUANTILES = {
    12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228, 2.201, 2.179, 2.160,
    2.145, 2.131, 2.120, 2.110, 2.101, 2.093, 2.086
  };

  private final int points;
  private final double meanX;
  private final double meanY;

  // The sums of the products of the deviations from the means.
  private double xx;
  private double xy;
  private double yy;

  /** A predicted value, and the interval in which a new observation lies with 95 % probability. */
  public record Prediction(double value, double low, double high) {
    public boolean contains(double observed) {
      return low <= observed && observed <= high;
    }
  }

  private LinearFit(double[] xs, double[] ys) {
    this.points = xs.length;
    this.meanX = Arrays.stream(xs).average().orElse(0);
    this.meanY = Arrays.stream(ys).average().orElse(0);
    for (int i = 0; i < points; i++) {
      xx += (xs[i] - meanX) * (xs[i] - meanX);
      xy += (xs[i] - meanX) * (ys[i] - meanY);
      yy += (ys[i] - meanY) * (ys[i] - meanY);
    }
  }

  /** Fits a line through the points. */
  public static LinearFit of(double[] xs, double[] ys) {
    return new LinearFit(xs, ys);
  }

  public double slope() {
    return xy / xx;
  }

  public double intercept() {
    return meanY - slope() * meanX;
  }

  /** Returns the coefficient of determination. */
  public double r2() {
    return xy * xy / (xx * yy);
  }

  /**
   * Predicts a new observation. The interval assumes that the relation is linear up to {@code x},
   * and that the errors are independent and have the same normal distribution.
   *
   * @throws IllegalStateException if the fit has fewer than three points
   */
  public Prediction predict(double x) {
    int freedom = points - 2;
    if (freedom < 1) {
      throw new IllegalStateException("a prediction interval needs three points, not " + points);
    }
    double variance = Math.max(0, yy - slope() * xy) / freedom;
    double margin =
        T_QUANTILES[Math.min(freedom, T_QUANTILES.length) - 1]
            * Math.sqrt(variance * (1 + 1.0 / points + (x - meanX) * (x - meanX) / xx));
    double value = intercept() + slope() * x;
    return new Prediction(value, value - margin, value + margin);
  }

  /** Returns the parameters, rounded to three decimals. */
  public JsonFields document() {
    return JsonFields.document()
        .put("slope", rounded(slope()))
        .put("intercept", rounded(intercept()))
        .put("r2", rounded(r2()));
  }

  /** Formats the line as a formula in the given variable. */
  public String in(String variable) {
    return rounded(intercept())
        + " + "
        + rounded(slope())
        + " x "
        + variable
        + " (r2 "
        + rounded(r2())
        + ")";
  }

  private static double rounded(double value) {
    return Math.round(1_000 * value) / 1_000.0;
  }
}
