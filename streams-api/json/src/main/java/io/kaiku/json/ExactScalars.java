package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonValue;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.Arrays;
import java.util.Calendar;
import java.util.Date;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Refuses the conversions of JSON scalars in which Jackson would change the value. The methods take
 * the text of a token, so that they serve both Jackson versions.
 */
public final class ExactScalars {
  private static final int MAX_SHOWN_CHARS = 60;

  /** The numbers of significant digits that a double and a float always preserve. */
  private static final int DOUBLE_DIGITS = 15;

  private static final int FLOAT_DIGITS = 6;

  private static final Pattern DECIMAL =
      Pattern.compile("[-+]?+(?:\\d++\\.?+\\d*+|\\.\\d++)(?:[eE][-+]?+\\d++)?+");
  private static final Pattern EPOCH_MILLIS = Pattern.compile("\\d{12,}+");
  private static final Pattern BELOW_MILLIS = Pattern.compile(":\\d\\d\\.\\d{3}0*+[1-9]");

  /** Checks a token before it is read as one type. */
  public interface Rule {
    /**
     * Throws {@link ChangedValueException} if the token would change.
     *
     * @param quoted whether the token is a string rather than a number
     */
    void check(String text, boolean quoted);
  }

  private static final Rule TIME_OF_DAY = refusing("T", "has both a date and a time");
  private static final Rule MILLIS =
      (text, quoted) -> require(!BELOW_MILLIS.matcher(text).find(), text, "loses digits as a Date");

  private static final Map<Class<?>, Rule> TIME_RULES =
      Map.of(
          LocalDate.class, TIME_OF_DAY,
          LocalTime.class, TIME_OF_DAY,
          LocalDateTime.class, refusing("Z", "loses its zone as a LocalDateTime"),
          Date.class, MILLIS,
          Calendar.class, MILLIS);

  private ExactScalars() {}

  /**
   * Returns the rule for what a parser cannot check, because Jackson reads the token as text.
   *
   * @param format the format that the application has stated for the type or the property
   * @param readsSeconds whether the mapper reads an integer as the seconds of an instant
   * @return null if the type needs no rule
   */
  public static @Nullable Rule ruleFor(
      Class<?> type, JsonFormat.Value format, boolean readsSeconds) {
    if (type == boolean.class || type == Boolean.class) {
      return (text, quoted) ->
          require(quoted || text.equals("0") || text.equals("1"), text, "is not a boolean");
    }
    if (type == Instant.class || type == OffsetDateTime.class || type == ZonedDateTime.class) {
      return readsSeconds && format.equals(JsonFormat.Value.empty())
          ? (text, quoted) ->
              require(
                  !EPOCH_MILLIS.matcher(text).matches(),
                  text,
                  "would be read as seconds, and so as a time after the year 5000; declare a long")
          : null;
    }
    if (type == double.class || type == Double.class) {
      return (text, quoted) -> {
        if (quoted && DECIMAL.matcher(text.strip()).matches()) {
          checkDouble(text.strip(), Double.parseDouble(text));
        }
      };
    }
    if (type == float.class || type == Float.class) {
      return (text, quoted) -> {
        if (quoted && DECIMAL.matcher(text.strip()).matches()) {
          checkFloat(text.strip(), Float.parseFloat(text));
        }
      };
    }
    if (type == byte.class || type == Byte.class) {
      return (text, quoted) -> toInteger(text.strip(), Byte.SIZE);
    }
    if (type == char.class || type == Character.class) {
      return (text, quoted) -> require(quoted, text, "is a number, not a character");
    }
    if (type == BigInteger.class) {
      return (text, quoted) ->
          require(
              quoted || new BigDecimal(text).stripTrailingZeros().scale() <= 0,
              text,
              "loses its fraction as a BigInteger");
    }
    if (type.isEnum()) {
      return format.getShape().isNumeric() || hasOwnValues(type)
          ? null
          : (text, quoted) ->
              require(
                  quoted && !startsWithDigit(text.strip()),
                  text,
                  "is a number, not the name of an enum constant");
    }
    return format.hasPattern() ? null : TIME_RULES.get(type);
  }

  /** Fails unless JSON is valid UTF-8, because Jackson decodes overlong sequences as characters. */
  public static void requireUtf8(Bytes json) {
    try {
      json.strictUtf8();
    } catch (MalformedException e) {
      throw new ChangedValueException("it is not UTF-8", e);
    }
  }

  /** Returns the value of a number as a signed integer of this many bits, or fails. */
  public static long toInteger(String number, int bits) {
    try {
      long value = new BigDecimal(number).longValueExact();
      if ((value >> (bits - 1)) == (value >> (Long.SIZE - 1))) {
        return value;
      }
    } catch (ArithmeticException | NumberFormatException e) {
      throw new ChangedValueException(notInteger(number, bits), e);
    }
    throw new ChangedValueException(notInteger(number, bits));
  }

  /** Returns the double that was parsed from a number, or fails if it has lost digits. */
  public static double checkDouble(String number, double parsed) {
    require(fitsDouble(number, parsed), number, "loses digits as a double; declare a BigDecimal");
    return parsed;
  }

  /** Returns the float that was parsed from a number, or fails if it has lost digits. */
  public static float checkFloat(String number, float parsed) {
    require(
        isShort(number, FLOAT_DIGITS) || denotes(number, parsed, Float.toString(parsed)),
        number,
        "loses digits as a float; declare a double or a BigDecimal");
    return parsed;
  }

  /** Returns whether a double preserves all digits of a number. */
  public static boolean fitsDouble(String number) {
    return isShort(number, DOUBLE_DIGITS) || fitsDouble(number, Double.parseDouble(number));
  }

  private static boolean fitsDouble(String number, double parsed) {
    return isShort(number, DOUBLE_DIGITS) || denotes(number, parsed, Double.toString(parsed));
  }

  private static boolean isShort(String number, int digits) {
    return number.length() <= digits && number.indexOf('e') < 0 && number.indexOf('E') < 0;
  }

  /**
   * Returns whether a number is a binary value printed with some precision, as by {@code %.17g}.
   */
  private static boolean denotes(String number, double value, String shortest) {
    if (number.equals(shortest)) {
      return true;
    }
    if (!Double.isFinite(value)) {
      return false;
    }
    var written = new BigDecimal(number);
    var precision = new MathContext(written.precision(), RoundingMode.HALF_EVEN);
    return written.compareTo(new BigDecimal(shortest)) == 0
        || written.compareTo(new BigDecimal(value).round(precision)) == 0;
  }

  /** Returns whether an enum defines its JSON values, which may then be numbers. */
  private static boolean hasOwnValues(Class<?> type) {
    return Stream.concat(
            Arrays.stream(type.getDeclaredFields()),
            Stream.concat(
                Arrays.stream(type.getDeclaredMethods()), Arrays.stream(type.getMethods())))
        .anyMatch(
            member ->
                member.isAnnotationPresent(JsonValue.class)
                    || member.isAnnotationPresent(JsonCreator.class)
                    || member.isAnnotationPresent(JsonProperty.class));
  }

  private static boolean startsWithDigit(String text) {
    return !text.isEmpty() && Character.isDigit(text.charAt(0));
  }

  private static Rule refusing(String part, String effect) {
    return (text, quoted) -> require(!text.contains(part), text, effect);
  }

  private static String notInteger(String number, int bits) {
    return JsonErrors.shorten(number, MAX_SHOWN_CHARS)
        + " is not an integer of "
        + bits
        + " bits; declare a BigDecimal, or the sender's type";
  }

  private static void require(boolean exact, String text, String problem) {
    if (!exact) {
      throw new ChangedValueException(JsonErrors.shorten(text, MAX_SHOWN_CHARS) + " " + problem);
    }
  }
}
