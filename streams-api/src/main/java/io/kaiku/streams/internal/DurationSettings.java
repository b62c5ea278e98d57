package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.node.config.TimeParser;
import java.time.Duration;
import java.util.regex.Pattern;

/** Lets settings take the durations of {@link TimeParser}, such as {@code 2w} and {@code 1h30m}. */
final class DurationSettings {
  /** Selects the values that are worth parsing. */
  private static final Pattern WITH_UNIT = Pattern.compile("[0-9Pp].*[A-Za-z]");

  /** The end of the only duration whose default, {@code auto}, does not show its type. */
  static final String MAX_AGE = ".max-age";

  private DurationSettings() {}

  /**
   * Rewrites the durations that HOCON cannot read. A setting is a duration if one with the same
   * last name has such a default, which includes the settings of single topics.
   */
  static Config normalize(Config all, Config reference) {
    Config result = all;
    for (var entry : ConfigValues.changed(all, reference).entrySet()) {
      String key = entry.getKey();
      ConfigValue value = entry.getValue();
      if (hasUnit(value) && !isHoconDuration(value) && hasDurationDefault(key, reference)) {
        result = result.withValue(key, converted(value));
      }
    }
    return result;
  }

  private static ConfigValue converted(ConfigValue value) {
    try {
      Duration duration = TimeParser.duration(value.unwrapped().toString(), null);
      return ConfigValueFactory.fromAnyRef(duration.toMillis() + "ms").withOrigin(value.origin());
    } catch (IllegalArgumentException e) {
      return value; // It may be a size. Otherwise the module that reads it reports the error.
    }
  }

  private static boolean hasDurationDefault(String key, Config reference) {
    String name = "." + ConfigUtil.splitPath(key).getLast();
    return name.equals(MAX_AGE)
        || reference.entrySet().stream()
            .filter(entry -> entry.getKey().endsWith(name))
            .anyMatch(entry -> hasUnit(entry.getValue()) && isHoconDuration(entry.getValue()));
  }

  private static boolean hasUnit(ConfigValue value) {
    return value.unwrapped() instanceof String text && WITH_UNIT.matcher(text).matches();
  }

  private static boolean isHoconDuration(ConfigValue value) {
    try {
      var unused = value.atKey("value").getDuration("value");
      return true;
    } catch (ConfigException e) {
      return false;
    }
  }
}
