package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the application uses a topic, service or group without settings, while the settings
 * have a similar name that it has not used. An unused name alone is no mistake, because services
 * share their settings.
 *
 * <p>The use is refused if the configured name differs only in case or punctuation, or is a
 * wildcard that matches. Other similar names, such as {@code orders-eu} and {@code orders-us}, may
 * be intended, and each of them causes one warning. Thread-safe.
 */
final class MisspeltNames {
  private static final Logger LOG = LoggerFactory.getLogger(MisspeltNames.class);

  /** Bounds the memory and the time for applications that generate their names. */
  private static final int MAX_EXAMINED = 16_384;

  private final ConfigObject kaiku;
  private final Set<List<String>> examined = ConcurrentHashMap.newKeySet();

  MisspeltNames(Config kaiku) {
    this.kaiku = kaiku.root();
  }

  /** Examines a name, which is the last of the keys below {@code kaiku}. */
  void onUse(List<String> path) {
    List<String> section = path.subList(0, path.size() - 1);
    Set<String> configured = namesIn(section);
    String used = path.getLast();
    if (configured.isEmpty() || examined.contains(path)) {
      return;
    }
    if (!configured.contains(used)) {
      configured.forEach(name -> requireDistinct(section, name, used));
    }
    if (examined.size() >= MAX_EXAMINED || !examined.add(path) || configured.contains(used)) {
      return;
    }
    for (String name : configured) {
      List<String> other = Stream.concat(section.stream(), Stream.of(name)).toList();
      if (isSimilar(name, used) && examined.add(other)) {
        LOG.warn(
            "the settings in kaiku.{} do not apply to {}, which this peer uses; if they are meant"
                + " to, correct the name",
            ConfigUtil.joinPath(other),
            used);
        return;
      }
    }
  }

  private static void requireDistinct(List<String> section, String configured, String used) {
    boolean isWildcard = configured.endsWith("*") || configured.endsWith(">");
    if (isWildcard
        ? used.startsWith(configured.substring(0, configured.length() - 1))
        : ConfigValues.uniform(used).equals(ConfigValues.uniform(configured))) {
      String prefix = "kaiku." + ConfigUtil.joinPath(section) + ".";
      String setting = prefix + ConfigUtil.joinPath(configured);
      throw new KaikuException.Misconfigured(
          setting,
          "the settings in "
              + setting
              + " do not apply to "
              + used
              + ", because names are exact and have no wildcards",
          "correct the name, or if they are not meant to apply, give "
              + prefix
              + ConfigUtil.joinPath(used)
              + " settings of its own");
    }
  }

  private Set<String> namesIn(List<String> section) {
    ConfigObject current = kaiku;
    for (String key : section) {
      if (!(current.get(key) instanceof ConfigObject child)) {
        return Set.of();
      }
      current = child;
    }
    return current.keySet();
  }

  /** Also recognizes a postbox without its suffix. */
  private static boolean isSimilar(String configured, String used) {
    return Spelling.closestMatch(
                ConfigValues.uniform(used), List.of(ConfigValues.uniform(configured)))
            .isPresent()
        || Mailbox.topicFor(configured).equals(used);
  }
}
