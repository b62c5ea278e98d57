package io.kaiku.telemetry.core;

import java.util.List;

/**
 * The outcome of one period.
 *
 * @param reports the number of reports that were not rejected
 * @param counts the noisy count of each bucket, or none if the period was withheld
 * @param withheld why there are no counts, or empty
 */
public record BatchResult(
    long period, int reports, int rejected, List<Long> counts, String withheld) {
  public BatchResult {
    counts = List.copyOf(counts);
  }
}
