package io.kaiku.swarm.limits;

import io.kaiku.kernel.addr.IpPrefix;
import java.util.List;

/**
 * Limits on inbound connections from one IPv4 address or one IPv6 /48.
 *
 * @param connections maximum open connections
 * @param perSecond maximum new connections per second, after a burst of three times {@code
 *     connections}
 * @param free networks that are exempt from these limits
 */
public record PrefixLimitsConfig(int connections, double perSecond, List<IpPrefix> free) {
  /** The prefix of the settings keys. */
  static final String KEY = LimitsConfig.KEY + "prefix.";

  public PrefixLimitsConfig {
    free = List.copyOf(free);
    require(connections > 0, "connections", "positive", connections);
    require(perSecond > 0 && perSecond <= 1e6, "per-second", "positive, at most 1e6", perSecond);
  }

  /** Returns limits with this many connections and 20 new ones per second. Loopback is exempt. */
  public static PrefixLimitsConfig of(int connections) {
    return new PrefixLimitsConfig(
        connections, 20, List.of(IpPrefix.of("127.0.0.0/8"), IpPrefix.of("::1/128")));
  }

  /**
   * Returns the burst size, which lets all services behind one address connect and restart twice.
   */
  int burst() {
    return (int) Math.min(Integer.MAX_VALUE, 3L * connections);
  }

  private static void require(boolean condition, String key, String rule, Object value) {
    if (!condition) {
      throw new IllegalArgumentException(KEY + key + " must be " + rule + ", not " + value);
    }
  }
}
