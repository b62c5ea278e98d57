package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigUtil;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The validated settings under {@code kaiku.streams}, which {@code reference.conf} documents.
 *
 * @param maxBlockMs how long {@code publish} blocks while the publish queue is full
 * @param dataCentreTimeoutMs how long to wait for the data centre of a newly connected peer
 * @param bufferEvents the default capacity of a subscriber's buffer, in events
 * @param bufferBytes the same in bytes; each event counts as its payload plus 256 bytes
 * @param maxSpillBytes the size of the spill area that all subscribers share
 * @param seedMinBackoffMs the delay before the first redial of a seed, doubled after each failure
 * @param seedMaxBackoffMs the maximum of that delay
 * @param seedCheckMs the interval between checks that each seed is connected
 * @param closeTimeoutMs how long publishers and subscribers may take to finish when the peer stops
 * @param topics the configured overrides, by topic name
 * @param overlay whether the peer takes part in overlay monitoring
 */
public record StreamsConfig(
    long maxBlockMs,
    long dataCentreTimeoutMs,
    int bufferEvents,
    long bufferBytes,
    long maxSpillBytes,
    long seedMinBackoffMs,
    long seedMaxBackoffMs,
    long seedCheckMs,
    long closeTimeoutMs,
    Map<String, Profile> topics,
    boolean overlay) {

  /** Validates the values. */
  public StreamsConfig {
    require(maxBlockMs >= 0, "publish.max-block", "must not be negative", maxBlockMs);
    require(
        dataCentreTimeoutMs >= 0,
        "publish.data-centre-timeout",
        "must not be negative",
        dataCentreTimeoutMs);
    require(bufferEvents >= 1, "subscription.events", "must be at least 1", bufferEvents);
    require(bufferBytes > 256, "subscription.bytes", "must be more than 256", bufferBytes);
    require(
        maxSpillBytes >= 0, "subscription.max-spill-bytes", "must not be negative", maxSpillBytes);
    require(seedMinBackoffMs >= 1, "seed.min-backoff", "must be positive", seedMinBackoffMs);
    require(
        seedMaxBackoffMs >= seedMinBackoffMs,
        "seed.max-backoff",
        "must be at least seed.min-backoff",
        seedMaxBackoffMs);
    require(seedCheckMs >= 1, "seed.check-interval", "must be positive", seedCheckMs);
    require(closeTimeoutMs >= 0, "shutdown-timeout", "must not be negative", closeTimeoutMs);
    topics = Map.copyOf(topics);
  }

  /**
   * The configured overrides for one topic: its access lists, and keys of {@code
   * kaiku.gossipsub.topic}.
   */
  public record Profile(TopicAccess access, Config settings) {
    /** Returns the rules set in code, with these overrides applied. */
    public TopicConfig applyTo(TopicConfig rules, GossipsubSettings gossipsub) {
      return gossipsub.applyOverrides(rules, settings).withAccess(access.orElse(rules.access()));
    }
  }

  /** Parses the section {@code kaiku.streams}. */
  public static StreamsConfig parse(Config streams) {
    return new StreamsConfig(
        ms(streams, "publish.max-block"),
        ms(streams, "publish.data-centre-timeout"),
        streams.getInt("subscription.events"),
        streams.getBytes("subscription.bytes"),
        Math.min(streams.getBytes("subscription.max-spill-bytes"), spillLimitForHeap()),
        ms(streams, "seed.min-backoff"),
        ms(streams, "seed.max-backoff"),
        ms(streams, "seed.check-interval"),
        ms(streams, "shutdown-timeout"),
        profiles(streams.getConfig("topics")),
        streams.getBoolean("overlay"));
  }

  private static Map<String, Profile> profiles(Config topics) {
    Map<String, Profile> profiles = new HashMap<>();
    for (String name : topics.root().keySet()) {
      Config topic = topics.getConfig(ConfigUtil.joinPath(name));
      profiles.put(
          name,
          new Profile(
              new TopicAccess(peers(name, topic, "publishers"), peers(name, topic, "subscribers")),
              topic.withoutPath("publishers").withoutPath("subscribers")));
    }
    return profiles;
  }

  private static @Nullable Set<PeerId> peers(String name, Config topic, String key) {
    if (!topic.hasPath(key)) {
      return null;
    }
    Set<PeerId> peers = new HashSet<>();
    for (String text : topic.getStringList(key)) {
      try {
        peers.add(PeerId.parse(text));
      } catch (MalformedException e) {
        throw new KaikuException.Misconfigured("kaiku.streams.topics." + name + "." + key, e);
      }
    }
    return peers;
  }

  /**
   * Returns an eighth of the heap, but at least 4 MiB, so that the spill area cannot exhaust a
   * small heap.
   */
  private static long spillLimitForHeap() {
    return Math.max(4L << 20, Runtime.getRuntime().maxMemory() / 8);
  }

  private static long ms(Config config, String key) {
    return config.getDuration(key).toMillis();
  }

  private static void require(boolean valid, String key, String rule, Object value) {
    if (!valid) {
      throw new KaikuException.Misconfigured(
          "kaiku.streams." + key,
          "kaiku.streams." + key + " " + rule + ", but is " + value,
          "correct the setting");
    }
  }
}
