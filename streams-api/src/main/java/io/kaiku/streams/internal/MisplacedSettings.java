package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import io.kaiku.kernel.error.Spelling;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds settings that have no effect because their prefix is missing, misspelled or doubled, or
 * their whole path is quoted. They are not errors, because an application may use the same keys.
 */
final class MisplacedSettings {
  private static final String ROOT = "kaiku";

  private MisplacedSettings() {}

  /**
   * Reports the misplaced keys in one warning, except those whose setting has been set as well.
   *
   * @param defaults the section {@code kaiku} of {@code reference.conf}
   */
  static void report(Config all, ConfigObject defaults, Consumer<String> warn) {
    var corrections = new TreeMap<String, String>();
    for (var entry : all.withoutPath("pekko").withoutPath("kamon").entrySet()) {
      List<String> path = belowRoot(ConfigUtil.splitPath(entry.getKey()));
      ConfigValue effective = find(all.getObject(ROOT), path);
      if (isSetting(defaults, path)
          && !entry.getValue().equals(effective)
          && Objects.equals(effective, find(defaults, path))) {
        corrections.put(entry.getKey(), ROOT + "." + ConfigUtil.joinPath(path));
      }
    }
    if (!corrections.isEmpty()) {
      warn.accept(
          "Kaiku ignores the keys "
              + corrections.keySet()
              + "; if they are meant as its settings, write "
              + String.join(", ", corrections.values()));
    }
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
