package io.kaiku.streams;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import io.kaiku.node.ApplicationLoader;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.LoggerFactory;

/** The arguments of all {@code config} calls on a builder. Later calls override earlier ones. */
final class BuilderConfig {
  private static final String ROOT = "kaiku";

  /**
   * The argument of one call.
   *
   * @param shared whether the keys outside {@code kaiku} belong to the application
   */
  private record Layer(Config config, boolean shared) {}

  private final List<Layer> layers = new ArrayList<>();

  /** Adds text, in which every key is meant for Kaiku. */
  void add(String hocon) {
    layers.add(new Layer(ConfigFactory.parseString(hocon), false));
  }

  /** Adds either an application's whole configuration, or the content of its Kaiku section. */
  void add(Config config) {
    layers.add(new Layer(config, config.root().containsKey(ROOT)));
  }

  /** Returns all layers merged, with the {@code kaiku} prefix added where it was left out. */
  Config merged() {
    Config merged = ConfigFactory.empty();
    for (Layer layer : layers) {
      merged = (layer.shared ? layer.config : prefixed(layer.config)).withFallback(merged);
    }
    return merged;
  }

  /** Copies Kaiku's sections below the root. The originals stay, as targets of substitutions. */
  private static Config prefixed(Config config) {
    ConfigObject sections = config.root().withoutKey(ROOT);
    if (sections.isEmpty()) {
      return config;
    }
    Set<String> unknown = new TreeSet<>(sections.keySet());
    unknown.removeAll(
        ConfigFactory.defaultReference(ApplicationLoader.get()).getObject(ROOT).keySet());
    for (String key : unknown) {
      sections = sections.withoutKey(key);
    }
    if (!unknown.isEmpty() && config.isResolved()) {
      LoggerFactory.getLogger(Peer.class)
          .warn(
              "config(...) ignores {}: it takes only Kaiku's settings, such as kaiku.node.name",
              unknown);
    }
    return config.withFallback(sections.atKey(ROOT));
  }
}
