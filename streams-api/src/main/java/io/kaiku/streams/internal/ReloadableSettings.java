package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.border.actor.BorderSettings;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.node.CertificateModule;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import io.kaiku.trust.HomeNetwork;
import io.kaiku.trust.Ticket;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The effective settings of a peer: the builder's overrides on top of configuration files that can
 * be reloaded. Thread-safe.
 */
public final class ReloadableSettings {

  private static final Logger LOG = LoggerFactory.getLogger(ReloadableSettings.class);

  private static final String NETWORK = "kaiku.node.network";
  private static final String ALLOWED = "kaiku.swarm.gater.allow-peers";

  private static final List<String> MEMBERSHIP_FILES =
      List.of(
          "kaiku.node.network-key-file",
          "kaiku.node.members-file",
          "kaiku.trust.ticket",
          "kaiku.trust.ticket-file",
          "kaiku.trust.directory",
          "kaiku.trust.certificate-file",
          "kaiku.trust.key-file",
          "kaiku.trust.ca-file",
          "kaiku.trust.policy-file");

  /** The loader of the thread that starts the peer; other threads may not see the same files. */
  private final ClassLoader loader;

  private final List<Config> overrides;
  private final UnaryOperator<Config> additions;

  private @Nullable Ticket ticket;
  private Optional<HomeNetwork> home = Optional.empty();
  private boolean hasStarted;
  private final boolean isPreview;

  /** The initial settings, before a ticket or a default was derived from them. */
  private final Config stated;

  private final Config initial;

  /** The values in effect, by key without the {@code kaiku.} prefix. */
  private final Map<String, ConfigValue> effective;

  /** Loads the configuration files, and applies the overrides on top of them, the first on top. */
  public ReloadableSettings(List<Config> overrides) {
    this(overrides, UnaryOperator.identity());
  }

  /** Loads the settings, and applies a function that adds to their merged values. */
  public ReloadableSettings(List<Config> overrides, UnaryOperator<Config> additions) {
    this(overrides, additions, Thread.currentThread().getContextClassLoader(), false);
  }

  private ReloadableSettings(
      List<Config> overrides,
      UnaryOperator<Config> additions,
      ClassLoader loader,
      boolean isPreview) {
    this.additions = additions;
    this.overrides = List.copyOf(overrides);
    this.loader = loader;
    this.isPreview = isPreview;
    this.stated = merge(overrides);
    this.initial = derive(stated);
    this.effective = values(initial);
    this.hasStarted = true;
  }

  /** Returns the whole configuration as it was when the peer started. */
  public Config initial() {
    return initial;
  }

  /** Returns the network of a peer that has no credentials and is not open. */
  public Optional<HomeNetwork> home() {
    return home;
  }

  /**
   * Returns the values in effect as JSON, by key. Only keys defined in {@code reference.conf} are
   * included, so that unrelated system properties are not exposed.
   */
  public synchronized SortedMap<String, String> effective() {
    Config known = ConfigValues.defaults(loader);
    SortedMap<String, String> all = new TreeMap<>();
    effective.forEach(
        (key, value) -> {
          if (known.hasPath("kaiku." + key)) {
            all.put("kaiku." + key, value.render(ConfigRenderOptions.concise()));
          }
        });
    all.put(
        Ticket.SETTING,
        withoutTicket(initial).getValue(Ticket.SETTING).render(ConfigRenderOptions.concise()));
    all.computeIfPresent(ProxyUrl.SETTING, (key, url) -> ProxyUrl.redact(url));
    return all;
  }

  /**
   * Passes the settings that a start would load now to a check. The peer reloads the membership
   * files that it uses separately, so a damaged one must not block the settings. The check is then
   * repeated without them, as for an open peer, and its second argument is true.
   */
  public void preview(
      List<Config> sources,
      UnaryOperator<Config> adding,
      BiConsumer<ReloadableSettings, Boolean> check) {
    try {
      check.accept(new ReloadableSettings(sources, adding, loader, true), false);
    } catch (UnusableFileException e) {
      Config next = merge(sources);
      if (!MEMBERSHIP_FILES.contains(e.setting())
          || !MEMBERSHIP_FILES.stream()
              .allMatch(key -> next.getValue(key).equals(stated.getValue(key)))) {
        throw e;
      }
      UnaryOperator<Config> opening =
          all ->
              withoutFiles(adding.apply(all))
                  .withValue(HomeNetwork.ACCESS_SETTING, ConfigValueFactory.fromAnyRef("open"));
      check.accept(new ReloadableSettings(sources, opening, loader, true), true);
    }
  }

  /**
   * Reloads the configuration files.
   *
   * @param check throws if the peer could not start again
   * @param apply applies the settings that can change at run time
   * @return the changed keys, each mapped to whether the new value is now in effect
   */
  public synchronized SortedMap<String, Boolean> reload(
      Runnable check, Consumer<PeerConfig> apply) {
    SortedMap<String, Boolean> changed = new TreeMap<>();
    try {
      ConfigFactory.invalidateCaches();
      Config all = derive(merge(overrides));
      check.run();
      apply.accept(PeerConfig.parse(withoutFilesInUse(all)));
      Map<String, ConfigValue> values = values(all);
      var keys = new TreeSet<>(effective.keySet());
      keys.addAll(values.keySet());
      for (String key : keys) {
        ConfigValue value = values.get(key);
        if (!Objects.equals(value, effective.get(key))) {
          changed.put("kaiku." + key, isReloadable(key));
          if (isReloadable(key)) {
            effective.compute(key, (unusedKey, unusedValue) -> value);
          }
        }
      }
    } catch (IllegalArgumentException | ConfigException e) {
      throw new KaikuException.Misconfigured("config", e);
    }
    return changed;
  }

  /**
   * Unsets the membership files, which the peer reloads separately, so that a damaged one does not
   * block the settings. If other files are named, they stay and are checked for the next start.
   */
  private Config withoutFilesInUse(Config all) {
    return MEMBERSHIP_FILES.stream()
            .allMatch(key -> all.getValue(key).equals(initial.getValue(key)))
        ? withoutFiles(all)
        : all;
  }

  private static Config withoutFiles(Config all) {
    Config result = all;
    for (String key : MEMBERSHIP_FILES) {
      result = result.withValue(key, ConfigValueFactory.fromAnyRef(""));
    }
    return result.withValue(
        Ticket.SETTING, ConfigValueFactory.fromAnyRef(CertificateModule.NO_TICKET));
  }

  /** Returns settings that may be shown or logged. */
  public static Config withoutTicket(Config all) {
    return List.of("", CertificateModule.NO_TICKET).contains(all.getString(Ticket.SETTING))
        ? all
        : all.withValue(Ticket.SETTING, ConfigValueFactory.fromAnyRef("***"));
  }

  /** A reload does not read the ticket again, so that a file that has gone does not block it. */
  private Config withNetworkOfTicket(Config all) {
    String configured = all.getString(NETWORK);
    if (ticket == null) {
      ticket = Ticket.configured(all.getConfig("kaiku.trust")).orElse(null);
    }
    return ticket == null
        ? all
        : all.withValue(NETWORK, ConfigValueFactory.fromAnyRef(ticket.network(configured)));
  }

  /** A peer stays in the network in which it has started. */
  private Config withHomeTicket(Config all) {
    if (!hasStarted) {
      home = HomeSettings.join(all, isPreview);
    } else if (home.isEmpty()
        && all.getList(ALLOWED).isEmpty()
        && HomeNetwork.isSelectedBy(initial.withValue(ALLOWED, all.getValue(ALLOWED)))) {
      throw new IllegalArgumentException(
          "without " + ALLOWED + ", any host could connect; restart the peer to remove that list");
    }
    return home.isEmpty() || CertificateModule.isConfigured(all.getConfig("kaiku.trust"))
        ? all
        : all.withValue(Ticket.SETTING, ConfigValueFactory.fromAnyRef(home.get().ticket()));
  }

  private static boolean isReloadable(String key) {
    return (key.startsWith("swarm.limits.") && !key.equals("swarm.limits.prefix.exempt"))
        || key.startsWith("swarm.gater.");
  }

  private Config merge(List<Config> sources) {
    Config merged = sources.stream().reduce(ConfigFactory.empty(), Config::withFallback);
    return TypedSettings.clean(
        merged.withFallback(load()).resolve(), ConfigValues.defaults(loader));
  }

  private Config derive(Config merged) {
    Config reference = ConfigValues.defaults(loader);
    Config all = additions.apply(merged);
    MisplacedSettings.check(all, reference, isPreview ? repeated -> {} : LOG::warn);
    Config current = withNetworkOfTicket(all);
    RoundedSettings.check(current, reference);
    return withHomeTicket(
        ProxySettings.apply(
            BorderSettings.withDefaults(
                SettingsProfile.apply(DurationSettings.normalize(current, reference)))));
  }

  /** Restores the first key of a properties file, to which the parser adds a byte order mark. */
  private Config load() {
    Config loaded = ConfigFactory.load(loader);
    ConfigValue marked = loaded.root().get("\uFEFFkaiku");
    return marked == null
        ? loaded
        : ConfigFactory.load(
            loader, ConfigFactory.defaultApplication(loader).withFallback(marked.atKey("kaiku")));
  }

  private static Map<String, ConfigValue> values(Config all) {
    Map<String, ConfigValue> values = new TreeMap<>();
    all.getConfig("kaiku")
        .entrySet()
        .forEach(entry -> values.put(entry.getKey(), entry.getValue()));
    return values;
  }
}
