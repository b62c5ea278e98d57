package io.kaiku.lab.stats;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.stats.LinearFit.Prediction;
import java.util.Locale;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.DoubleUnaryOperator;

/**
 * Predicts a time in a network of a billion peers from simulations of smaller ones, with the model
 * {@code a + b log10 N}.
 *
 * <p>The prediction interval covers only the scatter of the runs around that model. Two further
 * results show how far the model itself can be trusted.
 *
 * @param largest the largest simulated size
 * @param measuredMs the time at that size
 * @param heldOut the prediction for that size from the smaller ones alone
 * @param powerLawMs the time at a billion peers according to the model {@code a N^b}, which grows
 *     faster and often fits a few sizes equally well
 */
public record Extrapolation(
    LinearFit fit,
    Prediction atBillion,
    int largest,
    double measuredMs,
    Prediction heldOut,
    double powerLawMs) {
  private static final int BILLION = 1_000_000_000;

  /** Three sizes give an interval, and one more is held out. */
  private static final int MIN_SIZES = 4;

  /** Returns the extrapolation; empty for fewer than four sizes, or if a time is not positive. */
  public static Optional<Extrapolation> of(SortedMap<Integer, Double> msByPeers) {
    if (msByPeers.size() < MIN_SIZES || msByPeers.values().stream().anyMatch(ms -> ms <= 0)) {
      return Optional.empty();
    }
    int largest = msByPeers.lastKey();
    double x = StrictMath.log10(BILLION);
    LinearFit fit = fit(msByPeers, ms -> ms);
    return Optional.of(
        new Extrapolation(
            fit,
            fit.predict(x),
            largest,
            msByPeers.lastEntry().getValue(),
            fit(msByPeers.headMap(largest), ms -> ms).predict(StrictMath.log10(largest)),
            StrictMath.exp(fit(msByPeers, StrictMath::log).predict(x).value())));
  }

  private static LinearFit fit(SortedMap<Integer, Double> msByPeers, DoubleUnaryOperator scale) {
    return LinearFit.of(
        msByPeers.keySet().stream().mapToDouble(StrictMath::log10).toArray(),
        msByPeers.values().stream().mapToDouble(scale::applyAsDouble).toArray());
  }

  public JsonFields document() {
    return JsonFields.document()
        .put("msByLog10Peers", fit.document())
        .put("prediction", document(BILLION, atBillion).put("powerLawMs", Math.round(powerLawMs)))
        .put(
            "validation",
            document(largest, heldOut)
                .put("measuredMs", Math.round(measuredMs))
                .put("withinInterval", heldOut.contains(measuredMs)));
  }

  private static JsonFields document(int peers, Prediction prediction) {
    return JsonFields.document()
        .put("peers", peers)
        .put("ms", Math.round(prediction.value()))
        .put("lowMs", Math.round(prediction.low()))
        .put("highMs", Math.round(prediction.high()));
  }

  /** Formats the results, with the name of the time that was measured. */
  public String text(String figure) {
    return String.format(
        Locale.ROOT,
        """
        %s in ms = %s
          validation     %s from the smaller sizes; measured %,.0f ms, %s
          prediction     %s if the model holds; %,.0f ms with a power law\
        """,
        figure,
        fit.in("log10 N"),
        text(largest, heldOut),
        measuredMs,
        heldOut.contains(measuredMs) ? "within the interval" : "OUTSIDE the interval",
        text(BILLION, atBillion),
        powerLawMs);
  }

  private static String text(int peers, Prediction prediction) {
    return String.format(
        Locale.ROOT,
        "%,d peers: %,.0f ms (95 %%: %,.0f to %,.0f)",
        peers,
        prediction.value(),
        prediction.low(),
        prediction.high());
  }
}
