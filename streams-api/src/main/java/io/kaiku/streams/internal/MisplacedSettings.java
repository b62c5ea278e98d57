package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds settings that have no effect because their prefix is missing, misspelled or doubled, or
 * their whole path is quoted.
 */
final class MisplacedSettings {
  private static final String ROOT = "kaiku";

  private MisplacedSettings() {}

  /**
   * Rejects the misplaced keys, except those whose setting has been set as well. A key without the
   * prefix causes only a warning if its section also has keys that Kaiku does not know, because
   * that section probably belongs to the application.
   */
  static void check(Config all, Config reference, Consumer<String> warn) {
    ConfigObject defaults = reference.getObject(ROOT);
    Map<String, ConfigValue> stated = ConfigValues.changed(all, reference);
    all.withoutPath(ROOT)
        .withoutPath("pekko")
        .withoutPath("kamon")
        .entrySet()
        .forEach(entry -> stated.put(entry.getKey(), entry.getValue()));
    var corrections = new TreeMap<String, String>();
    Set<String> ownSections = new HashSet<>();
    for (var entry : stated.entrySet()) {
      List<String> given = ConfigUtil.splitPath(entry.getKey());
      List<String> path = belowRoot(given);
      if (!isSetting(defaults, path)) {
        if (path.equals(given)) {
          ownSections.add(given.getFirst());
        }
        continue;
      }
      ConfigValue effective = find(all.getObject(ROOT), path);
      if (!entry.getValue().equals(effective) && isDefault(effective, find(defaults, path))) {
        corrections.put(entry.getKey(), ROOT + "." + ConfigUtil.joinPath(path));
      }
    }
    if (corrections.isEmpty()) {
      return;
    }
    String problem = "the keys " + corrections.keySet() + " have no effect on Kaiku";
    String remedy = "write " + String.join(", ", corrections.values());
    if (corrections.keySet().stream()
        .allMatch(key -> ownSections.contains(ConfigUtil.splitPath(key).getFirst()))) {
      warn.accept(problem + "; if they are meant as its settings, " + remedy);
    } else {
      throw new KaikuException.Misconfigured(
          corrections.firstEntry().getValue(),
          problem,
          remedy + " instead, or in addition if the keys belong to the application");
    }
  }

  /** Compares the origins too, because the user may have stated the default value. */
  private static boolean isDefault(@Nullable ConfigValue value, @Nullable ConfigValue standard) {
    return value == null
        || (standard != null && value.equals(standard) && value.origin().equals(standard.origin()));
  }

  private static List<String> belowRoot(List<String> given) {
    List<String> path = given.size() == 1 ? List.of(given.getFirst().split("\\.", -1)) : given;
    while (path.size() > 1 && isLikeRoot(path.getFirst())) {
      path = path.subList(1, path.size());
    }
    return path;
  }

  private static boolean isLikeRoot(String name) {
    return name.equalsIgnoreCase(ROOT)
        || (!name.equals("kafka") && Spelling.closestMatch(name, List.of(ROOT)).isPresent());
  }

  /** Returns whether a path has a default, or is in a section whose keys the user chooses. */
  private static boolean isSetting(ConfigObject section, List<String> path) {
    ConfigValue value = section.get(path.getFirst());
    return value instanceof ConfigObject inner
        ? path.size() > 1 && (inner.isEmpty() || isSetting(inner, path.subList(1, path.size())))
        : value != null && path.size() == 1;
  }

  private static @Nullable ConfigValue find(ConfigObject section, List<String> path) {
    ConfigValue value = section;
    for (String name : path) {
      value = value instanceof ConfigObject inner ? inner.get(name) : null;
    }
    return value;
  }
}
