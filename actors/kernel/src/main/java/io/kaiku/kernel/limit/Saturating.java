package io.kaiku.kernel.limit;

/** Arithmetic that stops at a limit instead of overflowing. */
public final class Saturating {
  private Saturating() {}

  /**
   * Adds two counts, which must not be negative. A sum that overflows is {@link Long#MAX_VALUE},
   * which Reactive Streams treats as unbounded demand (rule 3.17).
   */
  public static long add(long first, long second) {
    long sum = first + second;
    return sum < 0 ? Long.MAX_VALUE : sum;
  }
}
