package io.kaiku.node.config;

import io.kaiku.kernel.error.Causes;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses the times and durations of command line options, HTTP parameters and annotations.
 *
 * <p>Invalid or ambiguous text causes an {@link IllegalArgumentException}, whose message quotes the
 * text and gives the remedy. The caller adds the name of the option.
 */
public final class TimeParser {
  private static final String DURATIONS = "a duration such as 500ms, 90s, 1h30m or 7d";
  private static final String TIMES =
      "a time such as 2026-03-01T08:30:00Z, or milliseconds since the Unix epoch";
  private static final String STARTS = "beginning, now, an age such as 90s, 1h30m or 7d, " + TIMES;

  private static final String DECIMAL = "(?:\\d{1,19}(?:\\.\\d{0,19})?|\\.\\d{1,19})";
  private static final Pattern NUMBER =
      Pattern.compile("[+-]?" + DECIMAL + "(?:[eE][+-]?\\d\\d?)?");
  private static final Pattern TERM = Pattern.compile("(" + DECIMAL + ") ?(\\p{L}+) ?");
  private static final Pattern DATE_TIME =
      Pattern.compile(
          "(?<date>[+-]?\\d{4,9}-\\d\\d-\\d\\d)(?:[T ](?<time>\\d\\d:[\\d:.,]+))? ?"
              + "(?:(?<utc>Z|UTC|GMT)|(?<offset>[+-][\\d:]+))?(?<region>\\[[\\w/+:-]+])?",
          Pattern.CASE_INSENSITIVE);

  /** The digits of a timestamp in milliseconds between the years 2001 and 2286. */
  private static final int TIMESTAMP_DIGITS = 13;

  private TimeParser() {}

  /**
   * Parses a duration such as {@code 1.5s}, {@code 1h30m}, {@code 2 weeks} or {@code PT5M}. The
   * result fits a {@code long} of milliseconds. It may be negative, so the caller checks its range.
   *
   * @param bareUnit the unit of a number that has none, or null to reject such a number
   */
  public static Duration duration(String text, @Nullable ChronoUnit bareUnit) {
    return duration(text, normalized(text), bareUnit, DURATIONS);
  }

  private static Duration duration(
      String text, String value, @Nullable ChronoUnit bareUnit, String expected) {
    try {
      Duration result;
      if (NUMBER.matcher(value).matches()) {
        if (bareUnit == null) {
          throw invalid(text, "has no unit; write " + expected);
        }
        result = multiply(value, bareUnit);
      } else if (value.matches("[+-]?[pP].*")) {
        result = Duration.parse(value);
      } else {
        result = sumOfTerms(text, value, bareUnit, expected);
      }
      var unused = result.toMillis();
      return result;
    } catch (ArithmeticException e) {
      throw Causes.attach(invalid(text, "is too long a duration"), e);
    } catch (DateTimeException e) {
      throw Causes.attach(invalid(text, "is not " + expected), e);
    }
  }

  private static Duration sumOfTerms(
      String text, String value, @Nullable ChronoUnit bareUnit, String expected) {
    Matcher term = TERM.matcher(value);
    Duration sum = Duration.ZERO;
    ChronoUnit previous = ChronoUnit.FOREVER;
    int position = value.startsWith("+") ? 1 : 0;
    do {
      ChronoUnit unit =
          term.region(position, value.length()).lookingAt() ? unitOf(term.group(2)) : null;
      if (unit == null || unit.compareTo(previous) >= 0) {
        throw invalid(text, "is not " + expected);
      }
      if (unit.compareTo(ChronoUnit.WEEKS) > 0) {
        throw invalid(text, "is ambiguous, as months and years vary; write days, such as 30d");
      }
      // M cannot mean months after a smaller unit, or in a value that is counted in milliseconds.
      if (term.group(2).equals("M") && sum.isZero() && bareUnit != ChronoUnit.MILLIS) {
        throw invalid(text, "is ambiguous; write m for minutes, or 30d for a month");
      }
      sum = sum.plus(multiply(term.group(1), unit));
      previous = unit;
      position = term.end();
    } while (position < value.length());
    return sum;
  }

  private static @Nullable ChronoUnit unitOf(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "ns", "nano", "nanos", "nanosecond", "nanoseconds" -> ChronoUnit.NANOS;
      case "us", "µs", "micro", "micros", "microsecond", "microseconds" -> ChronoUnit.MICROS;
      case "ms", "milli", "millis", "millisecond", "milliseconds" -> ChronoUnit.MILLIS;
      case "s", "sec", "secs", "second", "seconds" -> ChronoUnit.SECONDS;
      case "m", "min", "mins", "minute", "minutes" -> ChronoUnit.MINUTES;
      case "h", "hr", "hrs", "hour", "hours" -> ChronoUnit.HOURS;
      case "d", "day", "days" -> ChronoUnit.DAYS;
      case "w", "week", "weeks" -> ChronoUnit.WEEKS;
      case "mo", "month", "months" -> ChronoUnit.MONTHS;
      case "y", "year", "years" -> ChronoUnit.YEARS;
      default -> null;
    };
  }

  private static Duration multiply(String number, ChronoUnit unit) {
    BigDecimal seconds =
        new BigDecimal(number).multiply(BigDecimal.valueOf(unit.getDuration().toNanos(), 9));
    if (seconds.signum() != 0 && seconds.abs().compareTo(BigDecimal.valueOf(1, 9)) < 0) {
      // Zero often turns a feature off, so the caller must see that this is not zero.
      return Duration.ofNanos(seconds.signum());
    }
    BigDecimal whole = seconds.setScale(0, RoundingMode.DOWN);
    return Duration.ofSeconds(
        whole.longValueExact(), seconds.subtract(whole).movePointRight(9).longValue());
  }

  /**
   * Parses where a subscription or a replay starts: {@code beginning}, {@code now}, an age or a
   * {@linkplain #time time}.
   *
   * @param zone the zone of a time that has none, or null to reject such a time
   * @return the argument for {@code Start.at}, which reads {@link Instant#MIN} as the beginning and
   *     {@link Instant#MAX} as now
   */
  public static Instant start(String text, Instant now, @Nullable ZoneId zone) {
    String value = normalized(text);
    if (value.equalsIgnoreCase("beginning")) {
      return Instant.MIN;
    }
    if (value.equalsIgnoreCase("now")) {
      return Instant.MAX;
    }
    if (value.matches("\\d+") || DATE_TIME.matcher(value).matches()) {
      return time(text, zone, STARTS);
    }
    // A sign could point to the past or to the future.
    if (value.contains("+") || value.contains("-")) {
      throw invalid(text, "is not " + STARTS);
    }
    return now.minus(duration(text, value.replaceFirst("(?i) ago$", ""), null, STARTS));
  }

  /**
   * Parses milliseconds since the Unix epoch, or a date with an optional time and offset, as ISO
   * 8601, PostgreSQL and Git write them. A local time that occurs twice means the earlier one.
   *
   * @param zone the zone of a time that has none, or null to reject such a time
   */
  public static Instant time(String text, @Nullable ZoneId zone) {
    return time(text, zone, TIMES);
  }

  private static Instant time(String text, @Nullable ZoneId zone, String expected) {
    String value = normalized(text);
    if (value.matches("\\d+")) {
      return timestamp(value, expected);
    }
    Matcher parts = DATE_TIME.matcher(value);
    if (!parts.matches()) {
      throw invalid(text, "is not " + expected);
    }
    try {
      LocalDateTime local = localTime(parts.group("date"), parts.group("time"));
      String offset = parts.group("utc") != null ? "Z" : parts.group("offset");
      if (offset != null) {
        return local.toInstant(ZoneOffset.of(offset));
      }
      if (zone == null || parts.group("region") != null) {
        throw invalid(text, "has no UTC offset; write " + local + "Z or " + local + "+02:00");
      }
      return local.atZone(zone).toInstant();
    } catch (DateTimeException e) {
      throw Causes.attach(invalid(text, "is not a date or time that exists; write " + expected), e);
    }
  }

  private static LocalDateTime localTime(String date, @Nullable String time) {
    if (time == null || time.length() == "08:30".length()) {
      return LocalDate.parse(date).atTime(time == null ? LocalTime.MIN : LocalTime.parse(time));
    }
    // Unlike the local formats, this one reads 24:00:00 and leap seconds.
    var parsed = DateTimeFormatter.ISO_INSTANT.parse(date + "T" + time.replace(',', '.') + "Z");
    return LocalDateTime.ofInstant(Instant.from(parsed), ZoneOffset.UTC);
  }

  /** Rejects other units: seconds would mean 1970, and microseconds the distant future. */
  private static Instant timestamp(String digits, String expected) {
    // 0 and 1 mean the beginning in any unit. Twelve digits could be a date, such as 202603010830.
    if (digits.length() == TIMESTAMP_DIGITS || digits.matches("[01]|[3-9]\\d{11}")) {
      return Instant.ofEpochMilli(Long.parseLong(digits));
    }
    throw invalid(
        digits,
        digits.length() == TIMESTAMP_DIGITS - 3
            ? "seems to be in seconds, but a timestamp is in milliseconds; write " + digits + "000"
            : "is not " + expected + ", which have " + TIMESTAMP_DIGITS + " digits");
  }

  private static String normalized(String text) {
    return text.replaceAll("\\h+", " ").strip();
  }

  private static IllegalArgumentException invalid(String text, String problem) {
    return new IllegalArgumentException("'" + text + "' " + problem);
  }
}
