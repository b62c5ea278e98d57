package io.kaiku.lab.bench.compare;

/**
 * A measured quantity.
 *
 * @param name the name in JSON
 * @param higherIsBetter true for rates, false for times and sizes
 */
public record Metric(String name, String unit, boolean higherIsBetter) {
  public static final Metric RATE = rate("eventsPerSecond", "events/s");
  public static final Metric CALL_RATE = rate("callsPerSecond", "calls/s");
  public static final Metric P50 = cost("p50Micros", "p50 µs");
  public static final Metric P99 = cost("p99Micros", "p99 µs");
  public static final Metric CPU = cost("cpuMicrosPerEvent", "CPU µs/event");

  /** Returns a quantity of which more is better. */
  public static Metric rate(String name, String unit) {
    return new Metric(name, unit, true);
  }

  /** Returns a quantity of which less is better. */
  public static Metric cost(String name, String unit) {
    return new Metric(name, unit, false);
  }

  /** Returns the ratio of two values, oriented so that more than 1 means Kaiku is better. */
  public double ratio(double kaiku, double other) {
    return higherIsBetter ? kaiku / other : other / kaiku;
  }

  public double better(double one, double other) {
    return higherIsBetter ? Math.max(one, other) : Math.min(one, other);
  }
}
