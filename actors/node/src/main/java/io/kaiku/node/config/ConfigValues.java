package io.kaiku.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueType;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads settings of types that {@link Config} does not check, and names the setting in errors. */
public final class ConfigValues {
  private static final String ROOT = "kaiku";
  private static final Pattern PUNCTUATION = Pattern.compile("[^\\p{L}\\p{N}]");

  /** Parses one list element. */
  public interface Parser<V> {
    V parse(String text) throws MalformedException;
  }

  private ConfigValues() {}

  /** Adds the values of {@code reference.conf}, and resolves the substitutions. */
  public static Config withDefaults(Config settings) {
    Config reference = ConfigFactory.defaultReference(ConfigValues.class.getClassLoader());
    // Only a substitution can need the other sections, which take long to merge.
    return settings
        .withFallback(settings.isResolved() ? reference.withOnlyPath(ROOT) : reference)
        .resolve();
  }

  /**
   * Returns the section {@code kaiku} of {@code reference.conf}. Unlike {@link
   * ConfigFactory#defaultReference}, it does not take system properties for defaults.
   */
  public static Config defaults(ClassLoader loader) {
    return ConfigFactory.defaultReferenceUnresolved(loader)
        .withOnlyPath(ROOT)
        .resolveWith(ConfigFactory.defaultReference(loader));
  }

  /** Returns the settings below {@code kaiku} that differ from their {@link #defaults}, by key. */
  public static SortedMap<String, ConfigValue> changed(Config all, Config defaults) {
    SortedMap<String, ConfigValue> changed = new TreeMap<>();
    addChanged(ROOT, all.root().get(ROOT), defaults.root().get(ROOT), changed);
    return changed;
  }

  private static void addChanged(
      String key,
      @Nullable ConfigValue value,
      @Nullable ConfigValue standard,
      Map<String, ConfigValue> changed) {
    if (value == null || value.valueType() == ConfigValueType.NULL || value.equals(standard)) {
      return;
    }
    if (value instanceof ConfigObject section) {
      Map<String, ConfigValue> defaults = standard instanceof ConfigObject same ? same : Map.of();
      section.forEach(
          (name, inner) ->
              addChanged(
                  key + "." + ConfigUtil.joinPath(name), inner, defaults.get(name), changed));
    } else {
      changed.put(key, value);
    }
  }

  /** Returns whether a key has no value, or the one from {@code reference.conf}. */
  public static boolean isDefault(Config settings, String key) {
    return !settings.hasPath(key)
        || "reference.conf".equals(settings.getValue(key).origin().resource());
  }

  /**
   * Parses a list of strings.
   *
   * @param prefix the path of {@code section} with a trailing dot, for error messages
   */
  public static <V> List<V> list(Config section, String prefix, String key, Parser<V> parser) {
    List<V> values = new ArrayList<>();
    for (String text : section.getStringList(key)) {
      try {
        values.add(parser.parse(text));
      } catch (MalformedException e) {
        throw new IllegalArgumentException(prefix + key + ": " + e.getMessage(), e);
      }
    }
    return List.copyOf(values);
  }

  /**
   * Reads a size in bytes that must fit into an int.
   *
   * @param prefix the path of {@code section} with a trailing dot, for error messages
   */
  public static int bytes(Config section, String prefix, String key) {
    long bytes = section.getBytes(key);
    if (bytes != (int) bytes) {
      throw new IllegalArgumentException(
          prefix + key + " must be below 2 GiB, but is " + bytes + " bytes");
    }
    return (int) bytes;
  }

  /** Returns a name in lower case and without punctuation, as an environment variable has it. */
  public static String uniform(String name) {
    return PUNCTUATION.matcher(name).replaceAll("").toLowerCase(Locale.ROOT);
  }
}
