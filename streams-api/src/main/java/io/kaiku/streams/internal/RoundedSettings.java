package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigValue;
import io.kaiku.node.config.NumberParser;
import io.kaiku.node.config.TimeParser;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds the numbers in settings that would be read as another value, such as a count of {@code 2.5}
 * or {@code 7d}, and a size of {@code 0.5}. The default of a setting determines its type. A count
 * or a duration that cannot be read at all is left to its module, which rejects it.
 */
final class RoundedSettings {
  private static final String NAME = "(\"[^\"]*\"|[^.]+)";
  private static final Pattern FRACTIONAL = Pattern.compile(".*\\.(score\\..*|factor|per-second)");
  private static final Pattern SIZE = Pattern.compile(".*[.-](bytes|rate)");

  private RoundedSettings() {}

  /**
   * Warns of each such setting.
   *
   * @throws ConfigException.BadValue if a size is invalid or would become 0, which can mean no
   *     limit
   */
  static void check(Config all, Config reference, Consumer<String> warn) {
    for (var entry : all.withOnlyPath("kaiku").entrySet()) {
      String key = entry.getKey();
      ConfigValue value = entry.getValue();
      if (reference.hasPath(key) && reference.getValue(key).equals(value)) {
        continue;
      }
      String model = modelOf(key);
      String problem =
          reference.hasPath(model)
              ? problemOf(key, value, model, reference.getAnyRef(model))
              : null;
      if (problem != null) {
        warn.accept(key + " (" + value.origin().description() + "): " + problem);
      }
    }
  }

  /** Returns the setting whose default has the type of another, which may have a user's name. */
  private static String modelOf(String key) {
    return key.replaceFirst("^kaiku\\.durable\\.topics\\." + NAME, "kaiku.durable.topic")
        .replaceFirst("^kaiku\\.streams\\.topics\\." + NAME, "kaiku.gossipsub.topic")
        .replaceFirst("^kaiku\\.dht\\.instances\\." + NAME, "kaiku.dht")
        .replaceFirst(
            "^(kaiku\\.swarm\\.limits)\\..*\\.(inbound|outbound|total)$", "$1.prefix.connections");
  }

  private static @Nullable String problemOf(
      String key, ConfigValue value, String model, Object example) {
    if (SIZE.matcher(model).matches() || example.toString().matches("\\d+ ?[KMG]iB")) {
      return problemOfSize(key, value);
    } else if (example.toString().matches("\\d+ ?(ms|[smhd])")) {
      return isBelowAMillisecond(value)
          ? "the duration is less than 1ms, and may be read as 0; a number without a unit is in"
              + " milliseconds"
          : null;
    } else if (example instanceof Number || example.equals("auto")) {
      return problemOfNumber(value, FRACTIONAL.matcher(model).matches());
    }
    return null;
  }

  private static @Nullable String problemOfSize(String key, ConfigValue value) {
    try {
      var unused = NumberParser.size(textOf(value));
      return null;
    } catch (IllegalArgumentException e) {
      Number read = numberOf(value);
      if (read != null && read.longValue() > 0) {
        return e.getMessage() + ", and is read as " + read.longValue() + " bytes";
      } else if (value.unwrapped().equals("auto")) {
        return null;
      }
      throw new ConfigException.BadValue(value.origin(), key, e.getMessage(), e);
    }
  }

  private static @Nullable String problemOfNumber(ConfigValue value, boolean allowsFraction) {
    Number read = numberOf(value);
    if (read == null) {
      return null;
    } else if (allowsFraction) {
      return Double.isNaN(read.doubleValue()) ? "'NaN' is not a number" : null;
    }
    try {
      var unused = NumberParser.wholeNumber(textOf(value));
      return null;
    } catch (IllegalArgumentException e) {
      return e.getMessage() + ", and is read as " + read.longValue();
    }
  }

  private static boolean isBelowAMillisecond(ConfigValue value) {
    try {
      Duration duration = TimeParser.duration(textOf(value), ChronoUnit.MILLIS);
      return !duration.isZero() && duration.abs().toMillis() == 0;
    } catch (IllegalArgumentException rejectedByItsModule) {
      return false;
    }
  }

  /** Returns a value as it was written, because its number may already be rounded. */
  private static String textOf(ConfigValue value) {
    return value.unwrapped() instanceof Number
        ? value.atKey("value").getString("value")
        : value.unwrapped().toString();
  }

  private static @Nullable Number numberOf(ConfigValue value) {
    try {
      return value.atKey("value").getNumber("value");
    } catch (ConfigException.WrongType notANumber) {
      return null;
    }
  }
}
