package io.kaiku.services;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValueType;
import io.kaiku.services.call.CallLimits;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The settings under {@code kaiku.services}; {@code reference.conf} describes them.
 *
 * @param access the lists of each service by their key, {@code servers} or {@code callers}
 * @param groups the members of each group, by topic
 */
public record ServicesSettings(
    long timeoutMs,
    boolean resumable,
    CallLimits limits,
    long maxBacklogBytes,
    Map<String, List<String>> addressBook,
    Map<String, Map<String, List<String>>> access,
    Map<String, Map<String, List<String>>> groups) {
  private static final int DEFAULT_CALLS_PER_PEER = 128;
  private static final int DEFAULT_CALLS = 16_384;

  /** Parses and checks the settings. An invalid one causes an {@link IllegalArgumentException}. */
  public static ServicesSettings parse(Config services) {
    long heap = Runtime.getRuntime().maxMemory();
    var limits =
        new CallLimits(
            (int)
                inRange(
                    "max-message-bytes", services.getBytes("max-message-bytes"), 1 << 10, 64 << 20),
            (int) inRange("max-calls-per-peer", services.getLong("max-calls-per-peer"), 1, 256),
            (int) inRange("max-calls", services.getLong("max-calls"), 1, 1 << 20),
            Math.min(
                heap / 4,
                inRange(
                    "max-buffered-bytes",
                    services.getBytes("max-buffered-bytes"),
                    1 << 20,
                    Long.MAX_VALUE)),
            // Multiplexed calls count beside the caller's substreams, so they need spare capacity.
            !isCallLimitSet(services) && services.getLong("max-calls") >= DEFAULT_CALLS);
    var settings =
        new ServicesSettings(
            inRange("timeout", services.getDuration("timeout").toMillis(), 1, Long.MAX_VALUE),
            services.getBoolean("resumable"),
            limits,
            Math.min(
                heap / 8,
                inRange(
                    "max-backlog-bytes",
                    services.getBytes("max-backlog-bytes"),
                    1 << 10,
                    Long.MAX_VALUE)),
            lists(services.getConfig("address-book")),
            sections(services.getConfig("access")),
            sections(services.getConfig("groups")));
    settings.check();
    return settings;
  }

  /** Returns whether the application has set the limit, which then also covers calls in transit. */
  private static boolean isCallLimitSet(Config services) {
    return services.getInt("max-calls-per-peer") != DEFAULT_CALLS_PER_PEER
        || !"reference.conf".equals(services.getValue("max-calls-per-peer").origin().resource());
  }

  private void check() {
    PeerNames names = new PeerNames(addressBook);
    access.forEach(
        (service, lists) ->
            lists.forEach(
                (key, peers) -> {
                  if (!key.equals("servers") && !key.equals("callers")) {
                    throw new IllegalArgumentException(
                        "kaiku.services.access."
                            + service
                            + " has the key "
                            + key
                            + ", but may have only servers and callers");
                  }
                  peers.forEach(names::resolve);
                }));
    groups
        .values()
        .forEach(lists -> lists.values().forEach(peers -> peers.forEach(names::resolve)));
  }

  private static Map<String, Map<String, List<String>>> sections(Config config) {
    Map<String, Map<String, List<String>>> sections = new HashMap<>();
    config
        .root()
        .keySet()
        .forEach(name -> sections.put(name, lists(config.getConfig(ConfigUtil.joinPath(name)))));
    return Map.copyOf(sections);
  }

  private static Map<String, List<String>> lists(Config config) {
    Map<String, List<String>> lists = new HashMap<>();
    config
        .root()
        .forEach(
            (name, value) -> {
              String path = ConfigUtil.joinPath(name);
              lists.put(
                  name,
                  value.valueType() == ConfigValueType.STRING
                      ? List.of(config.getString(path))
                      : config.getStringList(path));
            });
    return Map.copyOf(lists);
  }

  private static long inRange(String key, long value, long min, long max) {
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          "kaiku.services."
              + key
              + " must be "
              + (max == Long.MAX_VALUE ? "at least " + min : min + " to " + max)
              + ", but is "
              + value);
    }
    return value;
  }
}
