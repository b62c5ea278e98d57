package io.kaiku.node;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.swarm.limits.ScopeKind;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Refuses settings below {@code kaiku} that nobody reads: most of them are misspelt, and would be
 * ignored in silence.
 */
final class UnknownSettings {

  private static final String ROOT = "kaiku";

  /** Limits follow from the process where they are not set, so {@code reference.conf} has none. */
  private static final Pattern LIMIT =
      Pattern.compile(
          Arrays.stream(ScopeKind.values())
              .map(kind -> Pattern.quote(kind.key()))
              .collect(
                  Collectors.joining(
                      "|",
                      "swarm\\.limits\\.(",
                      ")\\.(connections|streams)\\.(inbound|outbound|total)")));

  /** System properties give lists item by item, such as {@code listen.0}. */
  private static final Pattern ITEM = Pattern.compile("\\.\\d+$");

  /** Users name topics, whose settings are checked where they are read. */
  private static final Pattern TOPIC = Pattern.compile("streams\\.topics\\..+");

  /** Users name further DHTs, which have the settings of the first. */
  private static final Pattern FURTHER_DHT = Pattern.compile("^dht\\.more\\.[^.]+\\.");

  private UnknownSettings() {}

  /**
   * Checks every section that a {@code reference.conf} has; others belong to somebody else.
   *
   * @throws IllegalArgumentException naming the setting, and the one that may be meant
   */
  static void refuse(Config settings) {
    ClassLoader classes = UnknownSettings.class.getClassLoader();
    Set<String> known =
        keys(ConfigFactory.defaultReferenceUnresolved(classes).withOnlyPath(ROOT).resolve());
    Set<String> sections =
        known.stream().map(UnknownSettings::section).collect(Collectors.toCollection(TreeSet::new));
    for (String given : keys(settings)) {
      String key = FURTHER_DHT.matcher(given).replaceFirst("dht.");
      boolean read =
          known.contains(ITEM.matcher(key).replaceFirst(""))
              || LIMIT.matcher(key).matches()
              || TOPIC.matcher(key).matches();
      if (!read
          && (sections.contains(section(key))
              || Spelling.closestMatch(section(key), sections).isPresent())) {
        throw new IllegalArgumentException(
            ROOT
                + "."
                + key
                + " is not a setting; "
                + Spelling.closestMatch(key, known)
                    .map(meant -> "did you mean " + ROOT + "." + meant + "?")
                    .orElse("reference.conf has them all"));
      }
    }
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
