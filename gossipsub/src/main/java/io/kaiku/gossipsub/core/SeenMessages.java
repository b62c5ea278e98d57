package io.kaiku.gossipsub.core;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The duplicate suppression state of a peer: a {@link SeenCache} per topic and the high-water marks
 * of {@link HighWaterMarks}. A restarted router takes it over, so that it does not deliver a
 * message again. Only one router may use it at a time.
 */
public final class SeenMessages {
  final HighWaterMarks replays = new HighWaterMarks();

  private final GossipsubConfig config;
  private final long salt;
  private final Map<String, SeenCache> caches = new LinkedHashMap<>();

  SeenMessages(GossipsubConfig config, long salt) {
    this.config = config;
    this.salt = salt;
  }

  SeenCache of(String topic) {
    return caches.computeIfAbsent(
        topic,
        unused -> new SeenCache(config.timing().seenTtlMs(), config.limits().maxSeen(), salt));
  }

  /** Drops expired ids, and the empty caches of topics that are not in use. */
  void expire(long nowMs, Predicate<String> inUse) {
    caches.values().forEach(cache -> cache.expire(nowMs));
    caches
        .entrySet()
        .removeIf(cache -> cache.getValue().size() == 0 && !inUse.test(cache.getKey()));
  }
}
