package io.kaiku.streams;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValue;
import io.kaiku.node.PeerConfig;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The settings of a peer: what its builder was told, over files that may be read again. */
final class ReloadableSettings {

  private static final Logger LOG = LoggerFactory.getLogger(ReloadableSettings.class);

  /** The loader of the thread that starts the peer; other threads may not see the same files. */
  private final ClassLoader loader = Thread.currentThread().getContextClassLoader();

  private final Config told;
  private final Config first;

  /** What holds, by key. */
  private final Map<String, ConfigValue> holding;

  ReloadableSettings(Config told) {
    this.told = told;
    this.first = read();
    this.holding = values(first);
  }

  /** All of them as the peer begins. */
  Config first() {
    return first;
  }

  /**
   * What holds of that which {@code reference.conf} explains, by key; nothing else that system
   * properties may have.
   */
  synchronized SortedMap<String, String> holding() {
    Config known = ConfigFactory.defaultReferenceUnresolved(loader).withOnlyPath("kaiku").resolve();
    SortedMap<String, String> all = new TreeMap<>();
    holding.forEach(
        (key, value) -> {
          if (known.hasPath("kaiku." + key)) {
            all.put("kaiku." + key, value.render(ConfigRenderOptions.concise()));
          }
        });
    return all;
  }

  /**
   * Reads files again.
   *
   * @param take has those hold that can
   * @return those that differ from what holds, and whether they do now
   */
  synchronized SortedMap<String, Boolean> reload(Consumer<PeerConfig> take) {
    SortedMap<String, Boolean> changed = new TreeMap<>();
    try {
      ConfigFactory.invalidateCaches();
      Config all = read();
      take.accept(PeerConfig.parse(all));
      Map<String, ConfigValue> values = values(all);
      var keys = new TreeSet<>(holding.keySet());
      keys.addAll(values.keySet());
      for (String key : keys) {
        ConfigValue value = values.get(key);
        if (!Objects.equals(value, holding.get(key))) {
          changed.put("kaiku." + key, isTaken(key));
          if (isTaken(key)) {
            holding.compute(key, (same, before) -> value);
          }
        }
      }
    } catch (IllegalArgumentException | ConfigException e) {
      throw new KaikuException.Misconfigured("config", e);
    }
    return changed;
  }

  private static boolean isTaken(String key) {
    return (key.startsWith("swarm.limits.") && !key.equals("swarm.limits.prefix.free"))
        || key.startsWith("swarm.gater.");
  }

  private Config read() {
    return DeprecatedSettings.translate(
        told.withFallback(ConfigFactory.load(loader)).resolve(), LOG::warn);
  }

  private static Map<String, ConfigValue> values(Config all) {
    Map<String, ConfigValue> values = new TreeMap<>();
    all.getConfig("kaiku").entrySet().forEach(one -> values.put(one.getKey(), one.getValue()));
    return values;
  }
}
