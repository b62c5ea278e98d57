package io.kaiku.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** Reads settings of types that {@link Config} does not check, and names the setting in errors. */
public final class ConfigValues {
  private static final Pattern PUNCTUATION = Pattern.compile("[^\\p{L}\\p{N}]");

  /** Parses one list element. */
  public interface Parser<V> {
    V parse(String text) throws MalformedException;
  }

  private ConfigValues() {}

  /** Adds the values of {@code reference.conf}, and resolves the substitutions. */
  public static Config withDefaults(Config settings) {
    return settings
        .withFallback(ConfigFactory.defaultReference(ConfigValues.class.getClassLoader()))
        .resolve();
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
