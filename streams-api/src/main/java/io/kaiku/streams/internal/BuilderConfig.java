package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigRenderOptions;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.node.config.ApplicationClassLoader;
import io.kaiku.streams.KaikuException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.LoggerFactory;

/** The arguments of all {@code config} calls on a builder. Later calls override earlier ones. */
public final class BuilderConfig {
  private static final String ROOT = "kaiku";

  /**
   * The argument of one call.
   *
   * @param isText whether it was written for this call, rather than taken from an application's
   *     configuration
   */
  private record Layer(Config config, boolean isText) {}

  private final List<Layer> layers = new ArrayList<>();

  /** Adds HOCON text. Unless it has a {@code kaiku} section, all its keys must be Kaiku's. */
  public void add(String hocon) {
    layers.add(new Layer(ConfigFactory.parseString(hocon), true));
  }

  /** Adds either an application's whole configuration, or the content of its Kaiku section. */
  public void add(Config config) {
    layers.add(new Layer(config, false));
  }

  /**
   * Returns the layers, latest first, with the {@code kaiku} prefix added where it was left out.
   */
  public List<Config> sources() {
    return layers.reversed().stream().map(BuilderConfig::prefixed).toList();
  }

  /**
   * Copies Kaiku's sections below the root. The originals stay, as targets of substitutions. Beside
   * a {@code kaiku} section nothing is copied, because an application may use the same names.
   */
  private static Config prefixed(Layer layer) {
    Config config = layer.config;
    if (!layer.isText && config.root().containsKey(ROOT)) {
      return config;
    }
    Set<String> sections =
        config.root().containsKey(ROOT)
            ? Set.of()
            : ConfigFactory.defaultReference(ApplicationClassLoader.get()).getObject(ROOT).keySet();
    Config result = config;
    Set<String> ignored = new TreeSet<>();
    for (var entry : config.root().withoutKey(ROOT).entrySet()) {
      if (sections.contains(entry.getKey()) && entry.getValue() instanceof ConfigObject section) {
        result = result.withFallback(section.atKey(entry.getKey()).atKey(ROOT));
      } else if (sections.contains(entry.getKey()) && entry.getKey().equals("proxy")) {
        // The peer would dial directly.
        throw new KaikuException.Misconfigured(
            "config", "proxy is not a setting", "set " + ProxyUrl.SETTING);
      } else {
        ignored.add(entry.getKey());
      }
    }
    if (!config.isResolved()) {
      String text = config.root().render(ConfigRenderOptions.concise());
      ignored.removeIf(key -> text.contains("${" + key) || text.contains("${?" + key));
    }
    if (layer.isText && !ignored.isEmpty() && !config.root().containsKey(ROOT)) {
      throw new KaikuException.Misconfigured(
          "config",
          "the keys " + ignored + " in config(...) are not settings of Kaiku",
          "write Kaiku's settings in full, such as kaiku.node.name");
    } else if (!ignored.isEmpty()) {
      // These keys may belong to the application.
      LoggerFactory.getLogger(BuilderConfig.class)
          .warn(
              "config(...) ignores {}: write Kaiku's settings in full, such as kaiku.node.name",
              ignored);
    }
    return result;
  }
}
