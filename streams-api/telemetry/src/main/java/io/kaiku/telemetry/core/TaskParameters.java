package io.kaiku.telemetry.core;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.regex.Pattern;

/**
 * What a task measures, and how it protects the measurements. The constructor throws {@link
 * IllegalArgumentException} for a value outside its limits.
 *
 * @param buckets the labels, of which the last is {@link #UNKNOWN}
 * @param minBatch the number of valid reports below which a period is withheld
 * @param maxBatch the number of reports that the aggregators accept for one period
 * @param epsilonMillis the privacy loss of one period, in thousandths
 */
public record TaskParameters(
    String metric,
    List<String> buckets,
    long periodSeconds,
    int minBatch,
    int maxBatch,
    int epsilonMillis) {

  /** The bucket of a peer without a measurement, which would reveal that by not reporting. */
  public static final String UNKNOWN = "unknown";

  public static final int MAX_BUCKETS = 256;

  private static final int MAX_BATCH = 1_000_000;
  private static final long MAX_PERIOD_SECONDS = 30 * 86_400;
  private static final long MAX_GRACE_MS = 300_000;
  private static final long MAX_MEASURE_MS = 10_000;
  private static final Pattern METRIC = Pattern.compile("[a-z][a-z0-9.-]{0,63}");
  private static final Pattern LABEL = Pattern.compile("(?! )([^,\\p{C}\\p{Z}]| ){1,64}(?<! )");

  public TaskParameters {
    buckets = List.copyOf(buckets);
    require(
        METRIC.matcher(metric).matches(),
        "the name of a metric has up to 64 lower-case letters, digits, dots and hyphens, and starts"
            + " with a letter");
    require(
        buckets.size() >= 2 && buckets.size() <= MAX_BUCKETS && buckets.getLast().equals(UNKNOWN),
        "a task needs 1 to " + (MAX_BUCKETS - 1) + " buckets, followed by " + UNKNOWN);
    require(
        buckets.stream().allMatch(label -> LABEL.matcher(label).matches()),
        "the label of a bucket has 1 to 64 printable characters, no comma, and no space at its"
            + " ends");
    require(
        new LinkedHashSet<>(buckets).size() == buckets.size(),
        "the labels of the buckets must differ from each other and from " + UNKNOWN);
    require(
        periodSeconds >= 1 && periodSeconds <= MAX_PERIOD_SECONDS,
        "the period must be from 1 second to 30 days");
    require(
        minBatch >= 2 && minBatch <= maxBatch && maxBatch <= MAX_BATCH,
        "the batch sizes need 2 <= minimum <= maximum <= "
            + MAX_BATCH
            + ", not "
            + minBatch
            + " and "
            + maxBatch);
    require(epsilonMillis >= 10 && epsilonMillis <= 10_000, "epsilon must be from 0.01 to 10");
  }

  /** Returns the number of the period that contains a time. */
  public long periodAt(long epochMs) {
    return Math.floorDiv(epochMs, periodSeconds * 1_000);
  }

  public long startMs(long period) {
    return period * periodSeconds * 1_000;
  }

  /** Returns how early or late a report may be, because of retries and of clocks that differ. */
  long graceMs() {
    return Math.min(periodSeconds * 250, MAX_GRACE_MS);
  }

  /**
   * Returns how long a measurement may take. It leaves half of the grace for the upload, because
   * the leader could infer a slow measurement from a missing report.
   */
  public long measureTimeoutMs() {
    return Math.min(graceMs() / 2, MAX_MEASURE_MS);
  }

  /** Returns the time from which the leader accepts no more reports for a period. */
  long closeMs(long period) {
    return startMs(period + 1) + graceMs();
  }

  /** Returns the noise of one aggregator. A changed measurement alters two buckets by one each. */
  public DiscreteLaplace noise() {
    return new DiscreteLaplace(2 * 1_000, epsilonMillis);
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
