package io.kaiku.persona.core;

import io.kaiku.kernel.limit.TokenBucket;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Limits the rate of public-key operations that unauthenticated messages cause. Each channel has
 * its own budget, so that a flood on one leaves the others usable. One neighbour gets a quarter of
 * it.
 */
final class WorkLimiter {
  private static final int MAX_NEIGHBOURS = 256;

  private final int perSecond;

  /** The buckets by channel name. The names are local configuration, so their number is small. */
  private final Map<String, TokenBucket> channels = new LinkedHashMap<>();

  private final LruMap<ChannelRoute, TokenBucket> neighbours = new LruMap<>(MAX_NEIGHBOURS);

  WorkLimiter(int perSecond) {
    this.perSecond = perSecond;
  }

  /** Returns whether one more operation is allowed. */
  boolean take(ChannelRoute route, long nowMs) {
    if (route.neighbour().isPresent()) {
      TokenBucket bucket =
          neighbours
              .get(route)
              .orElseGet(() -> new TokenBucket(perSecond / 4, perSecond / 4.0, nowMs));
      neighbours.put(route, bucket);
      if (!bucket.take(nowMs)) {
        return false;
      }
    }
    return channels
        .computeIfAbsent(route.channel(), name -> new TokenBucket(perSecond, perSecond, nowMs))
        .take(nowMs);
  }
}
