package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Consumer;

/**
 * The settings of earlier releases that {@code reference.conf} no longer has. Each is translated to
 * its successor, or ignored if it has none.
 */
final class DeprecatedSettings {
  private static final String PREFIX_LIMITS = "kaiku.swarm.limits.prefix.";

  private static final List<Entry> TABLE =
      List.of(
          renamed("kaiku.peers.network", "kaiku.node.network"),
          renamed("kaiku.streams.publish.max-wait", "kaiku.streams.publish.max-block"),
          renamed(
              "kaiku.gossipsub.subscribers.max-held-bytes", "kaiku.streams.subscription.max-held"),
          new Entry(PREFIX_LIMITS + "ip4", DeprecatedSettings::narrowestRule),
          new Entry(PREFIX_LIMITS + "networks", DeprecatedSettings::exemptNetworks),
          ignored(PREFIX_LIMITS + "ip6"),
          ignored(PREFIX_LIMITS + "max-buckets"),
          ignored("kaiku.gossipsub.limits.send.max-control-bytes"),
          ignored("kaiku.gossipsub.limits.send.max-messages"),
          ignored("kaiku.gossipsub.limits.send.max-rpc-bytes"),
          ignored("kaiku.identify.push.all.burst"),
          ignored("kaiku.identify.push.all.per-second"),
          ignored("kaiku.identify.push.delay"),
          ignored("kaiku.identify.push.own.burst"),
          ignored("kaiku.identify.push.own.per-second"),
          ignored("kaiku.identify.push.peer.burst"),
          ignored("kaiku.identify.push.peer.per-second"),
          ignored("kaiku.peers.announce"),
          ignored("kaiku.peers.forget"),
          ignored("kaiku.ping.max-waiting"),
          ignored("kaiku.reach.observed.max-observations"),
          ignored("kaiku.reach.observed.max-per-listener"),
          ignored("kaiku.reach.observed.max-per-observer"),
          ignored("kaiku.reach.observed.retention"),
          ignored("kaiku.streams.publish.settle"));

  /**
   * One deprecated setting.
   *
   * @param successors takes all settings and the key, and returns the values that replace it
   */
  private record Entry(
      String key, BiFunction<Config, String, Map<String, ConfigValue>> successors) {}

  private DeprecatedSettings() {}

  /** Returns the deprecated keys. The compatibility check calls this by reflection. */
  static List<String> keys() {
    return TABLE.stream().map(Entry::key).toList();
  }

  /**
   * Replaces the deprecated settings with their successors. A successor that is set explicitly
   * keeps its value.
   *
   * @param settings resolved, and including the defaults
   * @param warnings receives one message for each deprecated setting
   */
  static Config translate(Config settings, Consumer<String> warnings) {
    Config translated = settings;
    for (Entry entry : TABLE) {
      if (!settings.hasPath(entry.key)) {
        continue;
      }
      translated = translated.withoutPath(entry.key);
      Map<String, ConfigValue> successors = entry.successors.apply(settings, entry.key);
      List<String> all = successors.keySet().stream().sorted().toList();
      List<String> unset = all.stream().filter(key -> isDefault(settings, key)).toList();
      for (String key : unset) {
        translated = translated.withValue(key, successors.get(key));
      }
      String effect;
      if (all.isEmpty()) {
        effect = "has no effect; remove it";
      } else if (unset.isEmpty()) {
        effect = "is overridden by " + String.join(" and ", all) + "; remove it";
      } else {
        effect = "is applied as " + String.join(" and ", unset) + "; set that instead";
      }
      warnings.accept(entry.key + " is deprecated and " + effect);
    }
    return translated;
  }

  private static boolean isDefault(Config settings, String key) {
    return "reference.conf".equals(settings.getValue(key).origin().resource());
  }

  private static Entry renamed(String key, String successor) {
    return new Entry(key, (settings, old) -> Map.of(successor, settings.getValue(old)));
  }

  private static Entry ignored(String key) {
    return new Entry(key, (settings, old) -> Map.of());
  }

  /** Limits now apply to single IPv4 addresses, which the longest prefix is closest to. */
  private static Map<String, ConfigValue> narrowestRule(Config settings, String key) {
    return settings.getConfigList(key).stream()
        .max(Comparator.comparingInt(rule -> rule.getInt("length")))
        .map(
            rule ->
                Map.of(
                    PREFIX_LIMITS + "connections", rule.getValue("connections"),
                    PREFIX_LIMITS + "per-second", rule.getValue("per-second")))
        .orElse(Map.of());
  }

  /** The networks stay exempt from the limits per address. Their own totals have no successor. */
  private static Map<String, ConfigValue> exemptNetworks(Config settings, String key) {
    Set<String> free = new LinkedHashSet<>(settings.getStringList(PREFIX_LIMITS + "free"));
    settings.getConfigList(key).forEach(network -> free.add(network.getString("prefix")));
    return Map.of(PREFIX_LIMITS + "free", ConfigValueFactory.fromIterable(free));
  }
}
