package io.kaiku.json;

import io.kaiku.node.metrics.LogThrottle;
import java.lang.reflect.Type;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports numbers that lose digits when they are read as one type. Jackson does that silently, and
 * programs may rely on it, as for a time with fractions of a second. Thread-safe.
 */
public final class RoundingLog {
  private static final Logger LOG = LoggerFactory.getLogger(RoundingLog.class);
  private static final int MAX_NAME_CHARS = 100;

  /** The most significant digits that are needed to write a {@code double}. */
  public static final int DOUBLE_DIGITS = 17;

  private final Type type;
  private final LogThrottle throttle = new LogThrottle();

  public RoundingLog(Type type) {
    this.type = type;
  }

  /** Checks a number with a decimal point or an exponent that is read as an integer. */
  public void onInteger(String number, @Nullable String property) {
    if (Double.parseDouble(number) % 1 != 0) {
      warn(property, "an integer, and loses its fraction");
    }
  }

  /** Checks a number that is read as a {@code double}, as it is in a tree or an untyped map. */
  public void onDouble(String number, @Nullable String property) {
    int digits = 0;
    for (int i = 0; i < number.length() && Character.toLowerCase(number.charAt(i)) != 'e'; i++) {
      char next = number.charAt(i);
      if (next == '0' && digits > 0) {
        digits++;
      } else if (next >= '1' && next <= '9' && ++digits > DOUBLE_DIGITS) {
        warn(property, "a double, and loses digits");
        return;
      }
    }
  }

  private void warn(@Nullable String property, String effect) {
    if (throttle.record(1, System.nanoTime() / 1_000_000) > 0) {
      LOG.warn(
          "{} in {} is read as {}; declare it as BigDecimal, or with the sender's type",
          property == null
              ? "a number"
              : "the property " + JsonErrors.shorten(property, MAX_NAME_CHARS),
          type.getTypeName(),
          effect);
    }
  }
}
