package io.kaiku.app.durable;

import io.kaiku.streams.bus.Start;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Locale;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses where a subscription or a replay starts. */
public final class StartConverter implements ITypeConverter<Start> {
  /** The label of an option that uses this converter. */
  public static final String LABEL = "beginning|now|TIME";

  /** The sentence that explains the label. */
  public static final String HELP =
      "TIME is an age such as 90s, 15m, 2h or 7d, a local time such as 2026-03-01 or"
          + " 2026-03-01T08:30, or one with a zone such as 2026-03-01T08:30:00Z.";

  private static final Pattern AGE = Pattern.compile("\\d{1,9}[smhd]");

  @Override
  public Start convert(String text) {
    return parse(text, Clock.system(ZoneId.systemDefault()));
  }

  static Start parse(String text, Clock clock) {
    String word = text.strip().toLowerCase(Locale.ROOT);
    return switch (word) {
      case "beginning" -> Start.beginning();
      case "now" -> Start.now();
      default -> {
        try {
          yield Start.at(instant(word.replace(' ', 't'), clock));
        } catch (DateTimeParseException e) {
          throw new TypeConversionException(
              "'" + text + "' is not beginning, now or a TIME. " + HELP);
        }
      }
    };
  }

  private static Instant instant(String word, Clock clock) {
    if (AGE.matcher(word).matches()) {
      return clock.instant().minus(Duration.parse((word.endsWith("d") ? "P" : "PT") + word));
    }
    var time =
        DateTimeFormatter.ISO_DATE_TIME.parseBest(
            (word.contains("t") ? word : word + "t00:00").toUpperCase(Locale.ROOT),
            Instant::from,
            LocalDateTime::from);
    return time instanceof LocalDateTime local
        ? local.atZone(clock.getZone()).toInstant()
        : Instant.from(time);
  }
}
