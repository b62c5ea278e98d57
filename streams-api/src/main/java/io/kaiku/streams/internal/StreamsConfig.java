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
 * How this module behaves; every value is explained in {@code reference.conf} under {@code
 * kaiku.streams}.
 *
 * @param maxBlockMs for how long a publish blocks its caller while there is no room
 * @param labelsMs for how long it waits for the data centres of peers that have just connected
 * @param events how many wait for one subscriber, unless it says otherwise
 * @param bytes what they may take; each counts its payload and 256 bytes
 * @param maxHeldBytes what all subscribers with back-pressure may hold beyond their buffers
 * @param firstPauseMs before a seed that did not answer is dialed again, doubled each time
 * @param longestPauseMs the longest of these pauses
 * @param checkMs how often it is seen to that each seed is connected
 * @param closeMs how long handlers have when a peer is closed
 * @param topics what operators have said of single topics
 * @param overlay whether the peer tells other members of itself, and may ask them
 */
public record StreamsConfig(
    long maxBlockMs,
    long labelsMs,
    int events,
    long bytes,
    long maxHeldBytes,
    long firstPauseMs,
    long longestPauseMs,
    long checkMs,
    long closeMs,
    Map<String, Profile> topics,
    boolean overlay) {

  /** Checks the values. */
  public StreamsConfig {
    require(maxBlockMs >= 0, "publish.max-block", "must not be negative", maxBlockMs);
    require(labelsMs >= 0, "publish.labels", "must not be negative", labelsMs);
    require(events >= 1, "subscription.events", "must be at least 1", events);
    require(bytes > 256, "subscription.bytes", "must be more than 256", bytes);
    require(maxHeldBytes >= 0, "subscription.max-held", "must not be negative", maxHeldBytes);
    require(firstPauseMs >= 1, "seed.first-pause", "must be positive", firstPauseMs);
    require(
        longestPauseMs >= firstPauseMs,
        "seed.longest-pause",
        "must be at least seed.first-pause",
        longestPauseMs);
    require(checkMs >= 1, "seed.check", "must be positive", checkMs);
    require(closeMs >= 0, "close.handlers", "must not be negative", closeMs);
    topics = Map.copyOf(topics);
  }

  /** Who takes part in a topic, and its settings with the keys of {@code kaiku.gossipsub.topic}. */
  public record Profile(TopicAccess access, Config settings) {
    /** What holds where the code has given these rules. */
    public TopicConfig over(TopicConfig rules, GossipsubSettings gossipsub) {
      TopicConfig changed = gossipsub.applyOverrides(rules, settings);
      return access.equals(TopicAccess.OPEN) ? changed : changed.withAccess(access);
    }
  }

  /** Reads the settings below {@code kaiku.streams}. */
  public static StreamsConfig parse(Config streams) {
    return new StreamsConfig(
        ms(streams, "publish.max-block"),
        ms(streams, "publish.labels"),
        streams.getInt("subscription.events"),
        streams.getBytes("subscription.bytes"),
        Math.min(streams.getBytes("subscription.max-held"), mostHeldBytes()),
        ms(streams, "seed.first-pause"),
        ms(streams, "seed.longest-pause"),
        ms(streams, "seed.check"),
        ms(streams, "close.handlers"),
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

  /** An eighth of the heap: small heaps stay whole. */
  private static long mostHeldBytes() {
    return Math.max(4L << 20, Runtime.getRuntime().maxMemory() / 8);
  }

  private static long ms(Config config, String key) {
    return config.getDuration(key).toMillis();
  }

  private static void require(boolean holds, String key, String rule, Object value) {
    if (!holds) {
      throw new KaikuException.Misconfigured(
          "kaiku.streams." + key,
          "kaiku.streams." + key + " " + rule + ", but is " + value,
          "correct the setting");
    }
  }
}
