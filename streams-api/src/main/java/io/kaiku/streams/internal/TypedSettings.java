package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import com.typesafe.config.ConfigValueType;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Makes the text of settings mean what its author saw on the screen. */
public final class TypedSettings {
  /** The keys whose values may have any character, or are checked by their own parser. */
  private static final Pattern VERBATIM =
      Pattern.compile("(?i).*(password|secret|ticket$|kafka).*");

  private static final Pattern INVISIBLE_ENDS =
      Pattern.compile("^[\\s\\p{Z}\\p{Cf}]+|[\\s\\p{Z}\\p{Cf}]+$");
  private static final Pattern QUOTED = Pattern.compile("[\"'`\\p{Pi}\\p{Pf}].*");
  private static final Pattern SWITCH = Pattern.compile("(?i)true|false|on|off|yes|no");

  private TypedSettings() {}

  /**
   * Cleans each text below {@code kaiku}, and reads text in the place of a list as its items,
   * because a properties file has no lists. A switch may have any letter case.
   *
   * @throws KaikuException.Misconfigured with the file and the line of a value in stray quotes
   */
  public static Config clean(Config all, Config reference) {
    Config result = all;
    for (var entry : ConfigValues.changed(all, reference).entrySet()) {
      String key = entry.getKey();
      ConfigValue given = entry.getValue();
      if (!VERBATIM.matcher(key).matches()) {
        boolean isList =
            reference.hasPath(key) && reference.getValue(key).valueType() == ConfigValueType.LIST;
        Object value = cleaned(key + " (" + given.origin().description() + ")", given, isList);
        if (value instanceof String text
            && isSwitch(text)
            && reference.hasPath(key)
            && isSwitch(reference.getAnyRef(key))) {
          value = text.toLowerCase(Locale.ROOT);
        }
        if (!value.equals(given.unwrapped())) {
          result =
              result.withValue(
                  key, ConfigValueFactory.fromAnyRef(value).withOrigin(given.origin()));
        }
      }
    }
    return result;
  }

  /**
   * Returns a name without the spaces and invisible characters at its ends.
   *
   * @throws KaikuException.Misconfigured if it begins with a quote
   */
  public static String clean(String setting, String text) {
    String visible = INVISIBLE_ENDS.matcher(text).replaceAll("");
    if (QUOTED.matcher(visible).matches()) {
      throw new KaikuException.Misconfigured(
          setting.split(" ", 2)[0],
          "the quotes in " + setting + " would be part of the value",
          "remove them; HOCON has only straight double quotes, and a properties file has none");
    }
    return visible;
  }

  private static boolean isSwitch(Object value) {
    return SWITCH.matcher(value.toString()).matches();
  }

  private static Object cleaned(String setting, ConfigValue value, boolean isList) {
    if (value instanceof ConfigList items) {
      return items.stream()
          .map(
              item ->
                  item.unwrapped() instanceof String text ? clean(setting, text) : item.unwrapped())
          .toList();
    }
    if (!(value.unwrapped() instanceof String text)) {
      return value.unwrapped();
    }
    return isList ? itemsOf(setting, text) : clean(setting, text);
  }

  private static List<String> itemsOf(String setting, String text) {
    if (text.strip().startsWith("[")) {
      throw new KaikuException.Misconfigured(
          setting.split(" ", 2)[0],
          setting + " is text in brackets instead of a list",
          "write its items with commas between them, and without the brackets");
    }
    return Stream.of(text.split(","))
        .map(item -> clean(setting, item))
        .filter(item -> !item.isEmpty())
        .toList();
  }
}
