package io.kaiku.discovery.standby.core;

import java.util.List;
import java.util.function.Predicate;

/**
 * The parameters of {@link SelfHealing}, which {@code reference.conf} explains under {@code
 * kaiku.standby}.
 *
 * @param roles the roles that the local peer may take over; empty if it is not a standby
 */
public record StandbyConfig(
    List<StandbyRole> roles,
    int minServers,
    int replacements,
    long takeoverMs,
    long stepDownMs,
    long drainMs) {
  private static final long DAY_MS = 86_400_000;

  /** Validates the values. */
  public StandbyConfig {
    roles = List.copyOf(roles);
    requireCount("min-servers", minServers);
    requireCount("replacements", replacements);
    requireDuration("takeover-after", takeoverMs, 1_000, 600_000, "1s to 10m");
    requireDuration("step-down-after", stepDownMs, 1_000, DAY_MS, "1s to 1d");
    // Relay clients renew after half of this time, but at most every 5 s.
    requireDuration("drain-time", drainMs, 10_000, DAY_MS, "10s to 1d");
  }

  /** Returns these parameters with only the matching roles. */
  public StandbyConfig withRoles(Predicate<StandbyRole> filter) {
    return new StandbyConfig(
        roles.stream().filter(filter).toList(),
        minServers,
        replacements,
        takeoverMs,
        stepDownMs,
        drainMs);
  }

  /** Returns the interval at which the state is evaluated. */
  long tickMs() {
    return Math.min(1_000, takeoverMs / 10);
  }

  private static void requireCount(String key, int value) {
    if (value < 1 || value > StandbyRoster.MAX_PER_STATE) {
      throw new IllegalArgumentException(
          "kaiku.standby."
              + key
              + " must be 1 to "
              + StandbyRoster.MAX_PER_STATE
              + ", not "
              + value);
    }
  }

  private static void requireDuration(String key, long ms, long minMs, long maxMs, String range) {
    if (ms < minMs || ms > maxMs) {
      throw new IllegalArgumentException(
          "kaiku.standby." + key + " must be " + range + ", not " + ms + " ms");
    }
  }
}
