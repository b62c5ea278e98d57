package io.kaiku.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.swarm.limits.ScopeKind;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Rejects unknown settings below {@code kaiku}. Most of them are misspellings, which would
 * otherwise be ignored silently.
 */
public final class UnknownSettings {

  private static final String ROOT = "kaiku";

  /**
   * Matches the settings of the resource limits, which are missing from {@code reference.conf}
   * because their defaults are computed.
   */
  private static final Pattern LIMIT =
      Pattern.compile(
          Arrays.stream(ScopeKind.values())
              .map(kind -> Pattern.quote(kind.key()))
              .collect(
                  Collectors.joining(
                      "|",
                      "swarm\\.limits\\.(",
                      ")\\.(connections|streams)\\.(inbound|outbound|total)")));

  /**
   * Matches the index of a list element that is set by a system property, such as {@code listen.0}.
   */
  private static final Pattern ITEM = Pattern.compile("\\.\\d+$");

  /** Matches the settings of user-named topics, which are checked where they are parsed. */
  private static final Pattern NAMED =
      Pattern.compile(
          "(streams\\.topics|durable\\.topics|services\\.(address-book|access|groups))\\..+"
              + "|durable\\.topic\\.keepers(\\..+)?");

  /**
   * Matches the prefix of an additional, user-named DHT, which has the same settings as the default
   * one.
   */
  private static final Pattern NAMED_DHT = Pattern.compile("^dht\\.instances\\.[^.]+\\.");

  private UnknownSettings() {}

  /**
   * Checks the sections that a {@code reference.conf} defines, and their likely misspellings. Other
   * sections may belong to the application and are ignored.
   *
   * @throws IllegalArgumentException with the unknown setting and the closest known one
   */
  public static void reject(Config settings) {
    Config defaults = ConfigValues.defaults(UnknownSettings.class.getClassLoader());
    Set<String> sections = new TreeSet<>(defaults.getObject(ROOT).keySet());
    for (String given : ConfigValues.changed(settings, defaults).keySet()) {
      String key = NAMED_DHT.matcher(given.substring(ROOT.length() + 1)).replaceFirst("dht.");
      boolean valid =
          isSetting(defaults, ROOT + "." + ITEM.matcher(key).replaceFirst(""))
              || LIMIT.matcher(key).matches()
              || NAMED.matcher(key).matches();
      if (!valid
          && (sections.contains(section(key))
              || Spelling.closestMatch(section(key), sections).isPresent())) {
        throw new IllegalArgumentException(
            ROOT
                + "."
                + key
                + " is not a setting; "
                + Spelling.closestMatch(key, keys(defaults))
                    .map(match -> "did you mean " + ROOT + "." + match + "?")
                    .orElse("reference.conf lists all settings"));
      }
    }
  }

  private static boolean isSetting(Config defaults, String key) {
    return defaults.hasPath(key) && !(defaults.getValue(key) instanceof ConfigObject);
  }

  private static Set<String> keys(Config config) {
    return config.getConfig(ROOT).entrySet().stream()
        .map(Map.Entry::getKey)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static String section(String key) {
    int dot = key.indexOf('.');
    return dot < 0 ? key : key.substring(0, dot);
  }
}
