package io.kaiku.node.config;

import com.typesafe.config.Config;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.List;

/** Reads settings of types that {@link Config} does not check, and names the setting in errors. */
public final class ConfigValues {

  /** Parses one list element. */
  public interface Parser<V> {
    V parse(String text) throws MalformedException;
  }

  private ConfigValues() {}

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
}
