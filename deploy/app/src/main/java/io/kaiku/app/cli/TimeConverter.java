package io.kaiku.app.cli;

import io.kaiku.kernel.error.Causes;
import io.kaiku.node.config.TimeParser;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.function.Function;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Converts an option with {@link TimeParser}. An annotation selects a variant by its class. */
public abstract class TimeConverter<T> implements ITypeConverter<T> {
  private final Function<String, T> parser;

  protected TimeConverter(Function<String, T> parser) {
    this.parser = parser;
  }

  @Override
  public final T convert(String text) {
    try {
      return parser.apply(text);
    } catch (IllegalArgumentException e) {
      throw Causes.attach(new TypeConversionException(e.getMessage()), e);
    }
  }

  /** A duration, in milliseconds unless it has a unit. */
  public static final class Millis extends TimeConverter<Duration> {
    public Millis() {
      super(text -> TimeParser.duration(text, ChronoUnit.MILLIS));
    }
  }

  /** A duration, in seconds unless it has a unit. */
  public static final class Seconds extends TimeConverter<Duration> {
    public Seconds() {
      super(text -> TimeParser.duration(text, ChronoUnit.SECONDS));
    }
  }

  /** Like {@link Seconds}, for an option that counts whole seconds, up to 68 years. */
  public static final class WholeSeconds extends TimeConverter<Integer> {
    public WholeSeconds() {
      super(WholeSeconds::parse);
    }

    private static int parse(String text) {
      Duration duration = TimeParser.duration(text, ChronoUnit.SECONDS);
      if (duration.toNanosPart() != 0) {
        throw new IllegalArgumentException("'" + text + "' is not a whole number of seconds");
      }
      return Math.clamp(duration.toSeconds(), Integer.MIN_VALUE, Integer.MAX_VALUE);
    }
  }

  /** A duration, in days unless it has a unit. */
  public static final class Days extends TimeConverter<Duration> {
    public Days() {
      super(text -> TimeParser.duration(text, ChronoUnit.DAYS));
    }
  }

  /** A duration that must have a unit. */
  public static final class WithUnit extends TimeConverter<Duration> {
    public WithUnit() {
      super(text -> TimeParser.duration(text, null));
    }
  }

  /**
   * A time or {@code now}. It may be in the future, so a relative time such as {@code 1h} would be
   * ambiguous.
   */
  public static final class Time extends TimeConverter<Instant> {
    public Time() {
      super(
          text ->
              text.equalsIgnoreCase("now")
                  ? Instant.now()
                  : TimeParser.time(text, ZoneId.systemDefault()));
    }
  }
}
