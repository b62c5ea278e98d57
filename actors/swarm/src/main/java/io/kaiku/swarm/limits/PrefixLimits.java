package io.kaiku.swarm.limits;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.limit.TokenBucket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/** Limits the number and the rate of inbound connections per source IP prefix. */
final class PrefixLimits {
  private static final int IP4_LENGTH = 32;

  /**
   * The length of the IPv6 prefix that counts as one source. It is the typical allocation to one
   * site (RFC 6177), within which an attacker gets addresses for free.
   */
  private static final int IP6_LENGTH = 48;

  private static final int MAX_RATES = 65_536;

  private PrefixLimitsConfig config;
  private final Map<IpPrefix, Integer> open = new HashMap<>();

  /**
   * The token bucket of each prefix. When the map is full, it evicts the least recently used
   * bucket, which has had the most time to refill.
   */
  private final Map<IpPrefix, TokenBucket> rateLimiters =
      new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<IpPrefix, TokenBucket> eldest) {
          return size() > MAX_RATES;
        }
      };

  PrefixLimits(PrefixLimitsConfig config) {
    this.config = config;
  }

  /**
   * Applies new limits, but keeps the exempt networks, because their connections were never
   * counted.
   */
  void reconfigure(PrefixLimitsConfig changed) {
    config = new PrefixLimitsConfig(changed.connections(), changed.perSecond(), config.free());
    rateLimiters.clear();
  }

  /** Returns the prefix under which an address is counted. */
  static IpPrefix prefixOf(InetAddress ip) {
    return IpPrefix.of(ip, ip instanceof Inet4Address ? IP4_LENGTH : IP6_LENGTH);
  }

  /** Throws if another connection from this address would exceed the count or rate limit. */
  void check(InetAddress ip, long nowMs) throws RefusedException {
    IpPrefix prefix = prefixOf(ip);
    if (open.getOrDefault(prefix, 0) >= config.connections()) {
      String max = config.connections() + " inbound connections";
      throw refused("connections", prefix, max, ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }
    TokenBucket rate = rateLimiters.get(prefix);
    if (rate != null && !rate.has(1, nowMs)) {
      String max =
          config.perSecond() + " new connections per second after a burst of " + config.burst();
      throw refused("per-second", prefix, max, ErrorCode.RATE_LIMITED);
    }
  }

  void opened(InetAddress ip, long nowMs) {
    if (isLimited(ip)) {
      IpPrefix prefix = prefixOf(ip);
      open.merge(prefix, 1, Integer::sum);
      rateLimiters
          .computeIfAbsent(
              prefix, first -> new TokenBucket(config.burst(), config.perSecond(), nowMs))
          .take(nowMs);
    }
  }

  void closed(InetAddress ip) {
    if (isLimited(ip)) {
      open.computeIfPresent(prefixOf(ip), (prefix, count) -> count == 1 ? null : count - 1);
    }
  }

  /** Returns the usage of the prefix with the most connections. */
  Limits.Use highestUsage() {
    int highest = open.values().stream().mapToInt(count -> count).max().orElse(0);
    return new Limits.Use("connections", highest, config.connections());
  }

  int trackedPrefixes() {
    return open.size();
  }

  int rateLimiters() {
    return rateLimiters.size();
  }

  private boolean isLimited(InetAddress ip) {
    return config.free().stream().noneMatch(network -> network.contains(ip));
  }

  private static RefusedException refused(String key, IpPrefix prefix, String max, ErrorCode code) {
    return RefusedException.atLimit(
        "the network " + prefix, max, PrefixLimitsConfig.KEY + key, code);
  }
}
