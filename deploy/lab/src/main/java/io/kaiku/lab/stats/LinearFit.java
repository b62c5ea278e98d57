package io.kaiku.lab.stats;

import io.kaiku.app.cli.JsonFields;
import java.util.Arrays;

/**
 * A least-squares linear regression.
 *
 * @param r2 the coefficient of determination
 */
public record LinearFit(double slope, double intercept, double r2) {
  /** Fits a line through the points and rounds its parameters to three decimals. */
  public static LinearFit of(double[] xs, double[] ys) {
    double meanX = Arrays.stream(xs).average().orElse(0);
    double meanY = Arrays.stream(ys).average().orElse(0);
    double xx = 0;
    double xy = 0;
    double yy = 0;
    for (int i = 0; i < xs.length; i++) {
      xx += (xs[i] - meanX) * (xs[i] - meanX);
      xy += (xs[i] - meanX) * (ys[i] - meanY);
      yy += (ys[i] - meanY) * (ys[i] - meanY);
    }
    return new LinearFit(
        rounded(xy / xx), rounded(meanY - xy / xx * meanX), rounded(xy * xy / (xx * yy)));
  }

  public JsonFields document() {
    return JsonFields.document().put("slope", slope).put("intercept", intercept).put("r2", r2);
  }

  /** Formats the line as a formula in the given variable. */
  public String in(String variable) {
    return intercept + " + " + slope + " x " + variable + " (r2 " + r2 + ")";
  }

  private static double rounded(double value) {
    return Math.round(1_000 * value) / 1_000.0;
  }
}
