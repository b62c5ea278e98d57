package io.kaiku.swarm.dial;

import java.time.Duration;

/**
 * Timeouts and limits for dialing ({@code kaiku.swarm.dial}). Constructors throw {@link
 * IllegalArgumentException} for invalid values.
 *
 * @param timeout how long a caller waits for a dial, across all addresses
 * @param attemptTimeout how long an attempt on one address may take, including handshakes
 * @param concurrency limits on concurrent dials and attempts
 * @param backOff how long a failed address is skipped
 * @param names limits on addresses and DNS resolution
 */
public record DialConfig(
    Duration timeout,
    Duration attemptTimeout,
    Concurrency concurrency,
    BackOff backOff,
    Names names) {

  public DialConfig {
    require(
        timeout.compareTo(Duration.ofSeconds(1)) >= 0
            && timeout.compareTo(Duration.ofMinutes(5)) <= 0,
        "timeout",
        "1 s to 5 min",
        timeout);
    require(
        attemptTimeout.isPositive() && attemptTimeout.compareTo(timeout) <= 0,
        "attempt-timeout",
        "positive and at most timeout",
        attemptTimeout);
  }

  /**
   * Returns the defaults. An attempt may take 10 s. The following match go-libp2p: 15 s per dial;
   * 160 concurrent attempts, 8 per peer; a back-off of 5 s with a step of 1 s, up to 5 min; 100
   * addresses; a DNS recursion depth of 4.
   */
  public static DialConfig defaults() {
    return new DialConfig(
        Duration.ofSeconds(15),
        Duration.ofSeconds(10),
        new Concurrency(160, 8, 1_024, 4_096),
        new BackOff(Duration.ofSeconds(5), Duration.ofSeconds(1), Duration.ofMinutes(5), 16_384),
        new Names(100, 4, true));
  }

  int maxAddresses() {
    return names.maxAddresses();
  }

  /**
   * Limits on concurrent dials and attempts.
   *
   * @param attempts maximum attempts in flight across all dials
   * @param attemptsPerDial maximum attempts in flight for one target
   * @param maxDials maximum targets being dialed; further dials fail
   * @param maxWaiters maximum callers waiting for one target; further callers fail
   */
  public record Concurrency(int attempts, int attemptsPerDial, int maxDials, int maxWaiters) {
    public Concurrency {
      require(attempts > 0, "max-attempts", "positive", attempts);
      require(
          attemptsPerDial > 0 && attemptsPerDial <= attempts,
          "max-attempts-per-dial",
          "positive and at most max-attempts",
          attemptsPerDial);
      require(maxDials > 0, "max-dials", "positive", maxDials);
      require(maxWaiters > 0, "max-waiters", "positive", maxWaiters);
    }
  }

  /**
   * Quadratic back-off: after n consecutive failures an address is skipped for {@code first + step
   * · (n-1)²}, and at most for {@code longest}.
   *
   * @param maxAddresses maximum addresses whose failures are remembered
   */
  public record BackOff(Duration first, Duration step, Duration longest, int maxAddresses) {
    public BackOff {
      require(first.isPositive(), "min-backoff", "positive", first);
      require(!step.isNegative(), "backoff-step", "not negative", step);
      require(
          longest.compareTo(first) >= 0 && longest.compareTo(Duration.ofDays(1)) <= 0,
          "max-backoff",
          "min-backoff to 1 day",
          longest);
      require(maxAddresses > 0, "max-backoff-entries", "positive", maxAddresses);
    }
  }

  /**
   * Limits on addresses and DNS resolution.
   *
   * @param maxAddresses maximum addresses in one dial, whether supplied or resolved
   * @param maxDepth maximum length of a chain of names that resolve to further names
   * @param allowPrivate whether a name learned from a remote peer may resolve to a private or
   *     loopback address; a name from the local user always may. With a proxy, this applies to
   *     every address from a remote peer.
   */
  public record Names(int maxAddresses, int maxDepth, boolean allowPrivate) {
    public Names {
      require(maxAddresses > 0, "max-addresses", "positive", maxAddresses);
      require(maxDepth > 0 && maxDepth <= 32, "dns.max-depth", "1 to 32", maxDepth);
    }
  }

  private static void require(boolean condition, String key, String rule, Object value) {
    if (!condition) {
      throw new IllegalArgumentException(
          "kaiku.swarm.dial." + key + " must be " + rule + ", not " + value);
    }
  }
}
