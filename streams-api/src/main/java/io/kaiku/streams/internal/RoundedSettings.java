package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigValue;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.node.config.NumberParser;
import io.kaiku.node.config.TimeParser;
import io.kaiku.streams.KaikuException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Rejects the numbers in settings that would be read as another value, such as a count of {@code
 * 2.5} or {@code 7d}, and a size of {@code 0.5}. The default of a setting determines its type. A
 * count or a duration that cannot be read at all is left to its module, which rejects it.
 */
final class RoundedSettings {
  private static final String NAME = "(\"[^\"]*\"|[^.]+)";
  private static final Pattern FRACTIONAL = Pattern.compile(".*\\.(score\\..*|factor|per-second)");
  private static final Pattern SIZE = Pattern.compile(".*[.-](bytes|rate)");

  private RoundedSettings() {}

  /**
   * Rejects such settings.
   *
   * @throws KaikuException.Misconfigured with the file, the line and the cause for each of them
   */
  static void check(Config all, Config reference) {
    var problems = new TreeMap<String, String>();
    for (var entry : ConfigValues.changed(all, reference).entrySet()) {
      String key = entry.getKey();
      ConfigValue value = entry.getValue();
      String model = modelOf(key);
      String problem =
          reference.hasPath(model) ? problemOf(value, model, reference.getAnyRef(model)) : null;
      if (problem != null) {
        problems.put(key, key + " (" + value.origin().description() + "): " + problem);
      }
    }
    if (!problems.isEmpty()) {
      throw new KaikuException.Misconfigured(
          problems.firstKey(), String.join("; ", problems.values()), "correct the setting");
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

  private static @Nullable String problemOf(ConfigValue value, String model, Object example) {
    if (SIZE.matcher(model).matches() || example.toString().matches("\\d+ ?[KMG]iB")) {
      return problemOfSize(value);
    } else if (model.endsWith(DurationSettings.MAX_AGE)
        || example.toString().matches("\\d+ ?(ms|[smhd])")) {
      return !value.unwrapped().equals("auto") && isBelowAMillisecond(value)
          ? "the duration is less than 1ms; a number without a unit is in" + " milliseconds"
          : null;
    } else if (example instanceof Number || example.equals("auto")) {
      return problemOfNumber(value, FRACTIONAL.matcher(model).matches());
    }
    return null;
  }

  private static @Nullable String problemOfSize(ConfigValue value) {
    try {
      var unused = NumberParser.size(textOf(value));
      return null;
    } catch (IllegalArgumentException e) {
      return value.unwrapped().equals("auto") ? null : e.getMessage();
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
      return e.getMessage();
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
