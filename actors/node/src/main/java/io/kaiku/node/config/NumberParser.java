package io.kaiku.node.config;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigValueFactory;
import java.math.BigDecimal;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses the numbers and sizes of options, HTTP parameters and settings. It uses no floating point,
 * because a result that underflows to 0 or saturates often means that there is no limit.
 *
 * <p>Invalid text causes an {@link IllegalArgumentException}, whose message quotes the text. The
 * caller adds the name of the option.
 */
public final class NumberParser {
  private static final String NUMBER =
      "[+-]?(?:\\d{1,64}(?:\\.\\d{0,64})?|\\.\\d{1,64})(?:[eE][+-]?\\d{1,9})?";
  private static final Pattern QUANTITY =
      Pattern.compile("[\\s\\h]*+(" + NUMBER + ")[\\s\\h]*+(\\p{L}*+)[\\s\\h]*+");
  private static final BigDecimal MAX = BigDecimal.valueOf(Long.MAX_VALUE);
  private static final String NO_SIZE = "is not a size such as 500MB or 10GiB";

  private NumberParser() {}

  /** Parses a whole number, which may be written as {@code 100000.0} or {@code 1e5}. */
  public static long wholeNumber(String text) {
    Matcher parts = QUANTITY.matcher(text);
    if (!parts.matches() || !parts.group(2).isEmpty()) {
      throw invalid(text, "is not a number");
    }
    var value = new BigDecimal(parts.group(1));
    if (value.stripTrailingZeros().scale() > 0) {
      throw invalid(text, "is not a whole number");
    }
    return toLong(text, value);
  }

  /**
   * Parses a size with an optional unit of HOCON. The result is rounded down to whole bytes, as
   * {@code 1.1GiB} needs, but never to 0.
   */
  public static long size(String text) {
    Matcher parts = QUANTITY.matcher(text);
    if (!parts.matches()) {
      throw invalid(text, NO_SIZE);
    }
    BigDecimal bytes = new BigDecimal(parts.group(1)).multiply(bytesOf(parts.group(2), text));
    if (bytes.signum() != 0 && bytes.compareTo(BigDecimal.ONE) < 0) {
      throw invalid(text, bytes.signum() < 0 ? "is negative" : "is less than one byte");
    }
    return toLong(text, bytes);
  }

  private static BigDecimal bytesOf(String unit, String text) {
    try {
      return new BigDecimal(
          ConfigValueFactory.fromAnyRef("1 " + unit)
              .atKey("size")
              .getMemorySize("size")
              .toBytesBigInteger());
    } catch (ConfigException e) {
      throw new IllegalArgumentException("'" + text + "' " + NO_SIZE, e);
    }
  }

  /** Compares first, because converting a number with a large exponent takes minutes. */
  private static long toLong(String text, BigDecimal value) {
    if (value.abs().compareTo(MAX) > 0) {
      throw invalid(text, "is too large");
    }
    return value.signum() == 0 ? 0 : value.longValue();
  }

  private static IllegalArgumentException invalid(String text, String problem) {
    return new IllegalArgumentException("'" + text + "' " + problem);
  }
}
