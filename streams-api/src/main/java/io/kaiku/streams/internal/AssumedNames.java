package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigUtil;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The names of topics, services and groups in the settings whose spelling is assumed, because an
 * environment variable has neither case nor punctuation. If the application uses another spelling,
 * the variable's access list would not apply, so that use is refused. Thread-safe.
 */
public final class AssumedNames {

  private record Assumption(List<String> path, String variable) {}

  private final Config kaiku;
  private final MisspeltNames misspelt;
  private final Map<List<String>, Assumption> assumptions = new ConcurrentHashMap<>();

  public AssumedNames(Config kaiku) {
    this.kaiku = kaiku;
    this.misspelt = new MisspeltNames(kaiku);
  }

  /**
   * Records an assumption, and checks it against the other names in its section.
   *
   * @param path the keys below {@code kaiku}, of which the last is the name
   */
  public void add(List<String> path, String variable) {
    assumptions.put(uniformPath(path), new Assumption(List.copyOf(path), variable));
    String[] sibling = path.toArray(String[]::new);
    String section = ConfigUtil.joinPath(path.subList(0, path.size() - 1));
    if (kaiku.getAnyRef(section) instanceof Map<?, ?> entries) {
      for (Object name : entries.keySet()) {
        sibling[sibling.length - 1] = name.toString();
        requireAssumedSpelling(List.of(sibling));
      }
    }
  }

  /** Calls {@link #check} for each section that has settings by topic. */
  public void checkTopic(String topic) {
    check("streams", "topics", topic);
    check("durable", "topics", topic);
    check("services", "groups", topic);
  }

  /**
   * Throws if the name at the end of a path is another spelling of an assumed one, and compares it
   * with the {@linkplain MisspeltNames configured names}.
   */
  public void check(String... keys) {
    List<String> path = List.of(keys);
    requireAssumedSpelling(path);
    misspelt.onUse(path);
  }

  private void requireAssumedSpelling(List<String> path) {
    if (assumptions.isEmpty()) {
      return;
    }

    Assumption assumed = assumptions.get(uniformPath(path));
    if (assumed != null && !assumed.path.equals(path)) {
      throw new KaikuException.Misconfigured(
          assumed.variable,
          "the environment variable "
              + assumed.variable
              + " applies to \""
              + assumed.path.getLast()
              + "\", but the application uses \""
              + path.getLast()
              + "\"",
          "set kaiku.bus.settings."
              + String.join(".", path.subList(0, path.size() - 1))
              + "["
              + path.getLast()
              + "] in a file, where a placeholder can read the value from the environment");
    }
  }

  private static List<String> uniformPath(List<String> path) {
    return path.stream().map(ConfigValues::uniform).toList();
  }
}
