package io.kaiku.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/**
 * The settings of earlier releases that have been renamed or replaced. Each is translated to its
 * successors.
 *
 * <p>Renamed keys keep their defaults in {@value #DEFAULTS_RESOURCE}, so that applications can
 * still read them, substitute them and append to them.
 */
public final class DeprecatedSettings {

  /** The class path resource with the defaults of renamed keys. */
  public static final String DEFAULTS_RESOURCE = "kaiku-deprecated.conf";

  private static final String ROOT = "kaiku.";
  private static final String PREFIX_LIMITS = "kaiku.swarm.limits.prefix.";
  private static final String DHT = "kaiku.dht.";

  private static final Config DEFAULTS =
      ConfigFactory.parseResources(DeprecatedSettings.class.getClassLoader(), DEFAULTS_RESOURCE);

  /**
   * The deprecated settings. They are translated in this order, and each translation sees the
   * results of the earlier ones.
   */
  private static final List<Entry> TABLE =
      List.of(
          renamed("node.identify-deadline", "node.identify-timeout"),
          renamed("node.shutdown.flush", "node.shutdown.flush-timeout"),
          renamed("node.shutdown.receipt", "node.shutdown.drain-timeout"),
          renamed("node.shutdown.deadline", "node.shutdown.timeout"),
          renamed("swarm.dial.back-off.first", "swarm.dial.min-backoff"),
          renamed("swarm.dial.back-off.step", "swarm.dial.backoff-step"),
          renamed("swarm.dial.back-off.longest", "swarm.dial.max-backoff"),
          renamed("swarm.dial.back-off.max-addresses", "swarm.dial.max-backoff-entries"),
          renamed("swarm.dial.names.max-depth", "swarm.dial.dns.max-depth"),
          renamed("swarm.dial.names.allow-private", "swarm.dial.dns.allow-private"),
          renamed("swarm.connections.silence", "swarm.connections.prune-interval"),
          renamed("swarm.limits.prefix.free", "swarm.limits.prefix.exempt"),
          renamed("swarm.peerstore.ttl.claimed", "swarm.peerstore.ttl.self-reported"),
          renamed("swarm.peerstore.ttl.met", "swarm.peerstore.ttl.recently-connected"),
          renamed("netty.deadlines.connect", "netty.timeouts.connect"),
          renamed("netty.deadlines.upgrade", "netty.timeouts.upgrade"),
          renamed("netty.deadlines.negotiation", "netty.timeouts.negotiation"),
          renamed("netty.deadlines.linger", "netty.timeouts.linger"),
          renamed("netty.deadlines.keep-alive", "netty.timeouts.keep-alive"),
          renamed("netty.substreams.max-held", "netty.substreams.max-buffered-bytes"),
          renamed("netty.dns.deadline", "netty.dns.timeout"),
          renamed("netty.dns.max-text", "netty.dns.max-txt-bytes"),
          renamed("identify.deadline", "identify.timeout"),
          renamed("ping.deadline", "ping.timeout"),
          renamed("ping.serve.idle", "ping.serve.idle-timeout"),
          renamed("peers.deadline", "peers.timeout"),
          renamed("mdns.mode", "mdns.enabled"),
          renamed("rendezvous.deadline", "rendezvous.timeout"),
          renamed("rendezvous.serve.mode", "rendezvous.serve.enabled"),
          renamed("rendezvous.serve.registrations", "rendezvous.serve.max-registrations"),
          renamed(
              "rendezvous.serve.registrations-per-peer",
              "rendezvous.serve.max-registrations-per-peer"),
          renamed("dht.deadline", "dht.timeout"),
          renamed("dht.paths", "dht.disjoint-paths"),
          renamed("relay.via", "relay.static-relays"),
          renamed("relay.find", "relay.auto-relays"),
          renamed("relay.deadline", "relay.timeout"),
          renamed("relay.serve.mode", "relay.serve.enabled"),
          renamed("relay.serve.reservations", "relay.serve.max-reservations"),
          renamed("relay.serve.reservations-per-address", "relay.serve.max-reservations-per-ip"),
          renamed("relay.serve.circuits-per-peer", "relay.serve.max-circuits-per-peer"),
          renamed("relay.serve.ttl", "relay.serve.reservation-ttl"),
          renamed("autonat.mode", "autonat.client.enabled"),
          renamed("autonat.deadline", "autonat.timeout"),
          renamed("autonat.serve.mode", "autonat.serve.enabled"),
          renamed(
              "autonat.serve.dials-per-minute-and-peer", "autonat.serve.dials-per-minute-per-peer"),
          renamed("autonat.serve.dials-at-once", "autonat.serve.max-concurrent-dials-per-peer"),
          renamed("reach.punch.mode", "reach.hole-punching.enabled"),
          renamed("reach.punch.opener-hops", "reach.hole-punching.opener-ttl"),
          renamed("streams.publish.labels", "streams.publish.data-centre-timeout"),
          renamed("streams.subscription.max-held", "streams.subscription.max-spill-bytes"),
          renamed("streams.seed.first-pause", "streams.seed.min-backoff"),
          renamed("streams.seed.longest-pause", "streams.seed.max-backoff"),
          renamed("streams.seed.check", "streams.seed.check-interval"),
          renamed("streams.close.handlers", "streams.shutdown-timeout"),
          renamed("peers.network", "node.network"),
          renamed("streams.publish.max-wait", "streams.publish.max-block"),
          renamed("gossipsub.subscribers.max-held-bytes", "streams.subscription.max-spill-bytes"),
          converted("dht.more", DeprecatedSettings::namedDhts, "dht.instances"),
          converted(
              "swarm.limits.prefix.ip4",
              DeprecatedSettings::narrowestRule,
              "swarm.limits.prefix.connections",
              "swarm.limits.prefix.per-second"),
          converted(
              "swarm.limits.prefix.networks",
              DeprecatedSettings::exemptNetworks,
              "swarm.limits.prefix.exempt"));

  /**
   * One deprecated setting.
   *
   * @param successors the keys that replace it
   * @param isAlias whether it was only renamed, so that its single successor takes the same values
   * @param values given the whole configuration and the deprecated key, returns the value for each
   *     successor key
   */
  public record Entry(
      String key,
      List<String> successors,
      boolean isAlias,
      BiFunction<Config, String, Map<String, ConfigValue>> values) {}

  private DeprecatedSettings() {}

  public static List<Entry> table() {
    return TABLE;
  }

  /** Returns the deprecated keys. The compatibility check calls this by reflection. */
  public static List<String> keys() {
    return TABLE.stream().map(Entry::key).toList();
  }

  /** Returns the configuration without any deprecated key. */
  public static Config strip(Config settings) {
    Config stripped = settings;
    for (Entry entry : TABLE) {
      stripped = stripped.withoutPath(entry.key);
    }
    return stripped;
  }

  /**
   * Returns whether a resolved configuration sets a deprecated key to a value other than its
   * default.
   */
  public static boolean isSet(Config settings, String key) {
    if (!settings.hasPath(key)
        || (settings.getValue(key) instanceof ConfigObject section && section.isEmpty())) {
      return false;
    }
    // A value that is substituted from another default has the origin of a default, so the
    // origin alone does not show whether the user has set the key. Compare the value too.
    ConfigValue value = settings.getValue(key);
    return !(DEFAULTS_RESOURCE.equals(value.origin().resource())
        && DEFAULTS.hasPath(key)
        && DEFAULTS.getValue(key).equals(value));
  }

  /**
   * Returns the name of the setting that holds the request timeout in a protocol's section: the
   * deprecated {@code deadline} if the user has set it or if the section has no {@code timeout},
   * and otherwise {@code timeout}.
   */
  public static String timeoutKey(Config section) {
    boolean isSet =
        section.hasPath("deadline")
            && !DEFAULTS_RESOURCE.equals(section.getValue("deadline").origin().resource());
    return isSet || (section.hasPath("deadline") && !section.hasPath("timeout"))
        ? "deadline"
        : "timeout";
  }

  /**
   * Returns the configuration with the defaults added, substitutions resolved, and deprecated
   * settings replaced by their successors. Logs a warning for each deprecated setting in use.
   */
  public static Config resolve(Config settings) {
    Config defaults = ConfigFactory.defaultReference(DeprecatedSettings.class.getClassLoader());
    return translate(
        settings.withFallback(defaults).resolve(),
        List.of(),
        LoggerFactory.getLogger(DeprecatedSettings.class)::warn);
  }

  /**
   * Replaces the deprecated settings with their successors. If both are set, the successor keeps
   * its value, unless the deprecated key comes from a source with a higher precedence.
   *
   * @param settings resolved, and including the defaults
   * @param sources the sources of {@code settings} that override files, highest precedence first
   * @param warnings receives one message for each deprecated setting
   */
  public static Config translate(Config settings, List<Config> sources, Consumer<String> warnings) {
    Config translated = settings;
    for (Entry entry : TABLE) {
      if (!isSet(settings, entry.key)) {
        continue;
      }
      Map<String, ConfigValue> values = entry.values.apply(translated, entry.key);
      List<String> all = values.keySet().stream().sorted().toList();
      Config current = translated;
      List<String> applied =
          all.stream()
              .filter(key -> isDefault(current, key) || outranks(entry.key, key, sources))
              .toList();
      for (String key : applied) {
        translated = translated.withValue(key, values.get(key));
      }
      String effect;
      if (all.isEmpty()) {
        effect = "has no effect; remove it";
      } else if (applied.isEmpty()) {
        effect = "is overridden by " + String.join(" and ", all) + "; remove it";
      } else {
        effect = "is applied as " + String.join(" and ", applied) + "; set that instead";
      }
      warnings.accept(entry.key + " is deprecated and " + effect);
    }
    return strip(translated);
  }

  /** Returns whether a key has no value, or the one from {@code reference.conf}. */
  public static boolean isDefault(Config settings, String key) {
    return !settings.hasPath(key)
        || "reference.conf".equals(settings.getValue(key).origin().resource());
  }

  private static boolean outranks(String key, String successor, List<Config> sources) {
    for (Config source : sources) {
      if (mentions(source, successor)) {
        return false;
      }
      if (mentions(source, key)) {
        return true;
      }
    }
    return false;
  }

  private static boolean mentions(Config source, String key) {
    try {
      return source.hasPath(key);
    } catch (ConfigException.NotResolved e) {
      return true; // the value is a substitution
    }
  }

  private static Entry renamed(String key, String successor) {
    return new Entry(
        ROOT + key,
        List.of(ROOT + successor),
        true,
        (settings, old) -> Map.of(ROOT + successor, settings.getValue(old)));
  }

  private static Entry converted(
      String key,
      BiFunction<Config, String, Map<String, ConfigValue>> values,
      String... successors) {
    return new Entry(
        ROOT + key, Arrays.stream(successors).map(name -> ROOT + name).toList(), false, values);
  }

  /**
   * Translates the renamed settings within each additional, user-named DHT section. Such a section
   * accepts the same settings as {@code kaiku.dht}, including the deprecated ones.
   */
  private static Map<String, ConfigValue> namedDhts(Config settings, String key) {
    Map<String, ConfigValue> values = new HashMap<>();
    for (String name : settings.getObject(key).keySet()) {
      String quoted = ConfigUtil.joinPath(name);
      Config dht = settings.getConfig(key + "." + quoted);
      for (Entry entry : TABLE) {
        if (entry.isAlias && entry.key.startsWith(DHT)) {
          String old = entry.key.substring(DHT.length());
          String successor = entry.successors.getFirst().substring(DHT.length());
          if (dht.hasPath(old)) {
            dht = dht.withoutPath(old).withFallback(dht.getValue(old).atPath(successor));
          }
        }
      }
      String instance = DHT + "instances." + quoted;
      if (dht.isEmpty()) {
        values.put(instance, dht.root());
      }
      dht.entrySet().forEach(leaf -> values.put(instance + "." + leaf.getKey(), leaf.getValue()));
    }
    return values;
  }

  /**
   * Translates a deprecated list of connection limits per IPv4 prefix. The replacing settings limit
   * single addresses, so they take the values of the rule with the longest prefix.
   */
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

  /**
   * Translates a list of networks with their own limits. The networks stay exempt from the limits
   * per address, but the limit on each network's total has no successor.
   */
  private static Map<String, ConfigValue> exemptNetworks(Config settings, String key) {
    Set<String> exempt = new LinkedHashSet<>(settings.getStringList(PREFIX_LIMITS + "exempt"));
    settings.getConfigList(key).forEach(network -> exempt.add(network.getString("prefix")));
    return Map.of(PREFIX_LIMITS + "exempt", ConfigValueFactory.fromIterable(exempt));
  }
}
