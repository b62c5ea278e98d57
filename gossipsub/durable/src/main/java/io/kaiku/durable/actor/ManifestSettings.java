package io.kaiku.durable.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.config.ConfigValues;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The settings of one durable topic; {@code reference.conf} describes them.
 *
 * @param keepers the data centre of each; empty for a lone keeper
 * @param copies 0 for the default, as for {@code dataCentres}
 */
record ManifestSettings(
    String path,
    long version,
    SequencedMap<PeerId, String> keepers,
    Map<PeerId, List<Multiaddr>> addresses,
    int copies,
    int dataCentres,
    long leaseDelayMs,
    int maxDeadLetters,
    boolean forwardsLive,
    long deduplicationMs,
    Manifest.Retention retention,
    Manifest.Access access) {
  private static final int POSTBOX_QUOTA = 10_000;

  /** Parses the section at a path. An invalid value causes an {@link IllegalArgumentException}. */
  static ManifestSettings parse(String path, Config topic) {
    Map<PeerId, List<Multiaddr>> addresses = new HashMap<>();
    SequencedMap<PeerId, String> keepers = new TreeMap<>();
    for (var place : keeperLists(topic).entrySet()) {
      for (PeerId keeper : peers(path, topic, place.getValue(), addresses)) {
        require(
            keepers.put(keeper, place.getKey()) == null,
            path + ".keepers lists " + keeper + " twice");
      }
    }
    long maxAgeMs =
        isAuto(topic, "max-age")
            ? Manifest.Retention.AUTO_AGE_MS
            : Manifest.Retention.stated(topic.getDuration("max-age").toMillis());
    require(maxAgeMs >= TopicSpec.MIN_AGE_MS, path + ".max-age must be auto or at least 1h");
    long maxBytes = topic.getBytes("max-bytes");
    String whenFull = topic.getString("when-full");
    require(
        whenFull.equals("refuse") || whenFull.equals("discard-oldest"),
        path + ".when-full must be refuse or discard-oldest, but is " + whenFull);
    require(
        topic.getString("order").equals("topic"),
        path + ".order can only be topic; remove it, and see the changelog on publisher order");
    require(topic.getLong("version") > 0, path + ".version must be at least 1");
    long deduplicationMs = topic.getDuration("deduplication-window").toMillis();
    require(
        deduplicationMs >= 0 && deduplicationMs <= maxAgeMs,
        path + ".deduplication-window must be between 0 and max-age");
    var settings =
        new ManifestSettings(
            path,
            topic.getLong("version"),
            keepers,
            addresses,
            count(path, topic, "copies"),
            count(path, topic, "data-centres"),
            topic.getBoolean("delay-leases") ? Leases.DURATION_MS : 0,
            count(path, topic, "max-dead-letters-per-consumer"),
            topic.getBoolean("forward-live"),
            deduplicationMs,
            new Manifest.Retention(
                Math.min(maxAgeMs, Batch.MAX_NUMBER),
                maxBytes == 0 ? Long.MAX_VALUE : maxBytes,
                whenFull.equals("discard-oldest"),
                count(path, topic, "max-events-per-publisher")),
            new Manifest.Access(
                allowed(path, topic, "publishers"),
                allowed(path, topic, "readers"),
                allowed(path, topic, "managers")));
    if (!keepers.isEmpty()) {
      require(
          keepers.size() <= Manifest.MAX_KEEPERS,
          path + ".keepers can list at most " + Manifest.MAX_KEEPERS + " keepers");
      require(
          keepers.values().stream().allMatch(DurableMessage::fitsText),
          path + ".keepers has a data centre whose name is too long");
      require(
          settings.copies <= keepers.size(),
          path + ".copies must be 1 to the number of keepers, " + keepers.size());
      long places = keepers.values().stream().distinct().count();
      require(
          settings.dataCentres <= places,
          path + ".data-centres must be 1 to those of the keepers, " + places);
    }
    return settings;
  }

  /** Returns the rules of a topic. */
  TopicSpec specOf(String topic, TopicAccess live) {
    return new TopicSpec(
        withDefaultQuota(topic, retention),
        accessWith(live),
        copies,
        dataCentres,
        deduplicationMs,
        version);
  }

  /** Returns the access lists, with a list of the live events in place of each missing one. */
  Manifest.Access accessWith(TopicAccess live) {
    return new Manifest.Access(
        orElse(access.publishers(), live.publishers()),
        orElse(access.readers(), live.subscribers()),
        access.managers());
  }

  static Manifest.Retention withDefaultQuota(String topic, Manifest.Retention retention) {
    return Mailbox.isPostbox(topic) && retention.maxEventsPerPublisher() == 0
        ? new Manifest.Retention(
            retention.maxAgeMs(), retention.maxBytes(), retention.discardsOldest(), POSTBOX_QUOTA)
        : retention;
  }

  private static @Nullable List<PeerId> orElse(
      @Nullable List<PeerId> list, @Nullable Set<PeerId> fallback) {
    return list != null || fallback == null ? list : fallback.stream().sorted().toList();
  }

  /** Returns the path of the list of each data centre. */
  private static Map<String, String> keeperLists(Config topic) {
    Map<String, String> paths = new TreeMap<>();
    // System properties write a list as an object with the keys 0, 1 and so on.
    if (topic.getValue("keepers") instanceof ConfigObject places && !places.containsKey("0")) {
      places.keySet().forEach(place -> paths.put(place, ConfigUtil.joinPath("keepers", place)));
    } else {
      paths.put("", "keepers");
    }
    return paths;
  }

  static int count(String path, Config topic, String key) {
    require(
        isAuto(topic, key) || topic.getInt(key) >= 1,
        path + "." + key + " must be auto or at least 1");
    return isAuto(topic, key) ? 0 : topic.getInt(key);
  }

  private static @Nullable List<PeerId> allowed(String path, Config topic, String key) {
    return isAuto(topic, key) ? null : peers(path, topic, key, new HashMap<>());
  }

  private static boolean isAuto(Config topic, String key) {
    return topic.getValue(key).unwrapped().equals("auto");
  }

  /**
   * Returns the peers in their natural order, so that the order in a file does not change a
   * manifest.
   */
  static List<PeerId> peers(
      String path, Config topic, String key, Map<PeerId, List<Multiaddr>> addresses) {
    ConfigValues.Parser<PeerId> parser =
        text -> {
          if (!text.startsWith("/")) {
            return PeerId.parse(text);
          }
          Multiaddr address = Multiaddr.parse(text);
          PeerId peer =
              address
                  .peerId()
                  .orElseThrow(() -> new MalformedException(text + " does not end in /p2p/…"));
          addresses.computeIfAbsent(peer, same -> new ArrayList<>()).add(address.withoutPeerId());
          return peer;
        };
    return ConfigValues.list(topic, path + ".", key, parser).stream().distinct().sorted().toList();
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
