package io.kaiku.node.protocol;

import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.RateLimitedLog;
import java.security.SecureRandom;

/**
 * The runtime services of a peer that do not involve the network. All of them are thread-safe.
 *
 * @param clock the peer's clock, which protocols use instead of the system clock
 * @param random the peer's source of randomness; give a state machine a generator that is seeded
 *     from it
 * @param counters event counters, tagged with the peer and the module
 * @param alarms the scheduler for timers outside of actors
 * @param log the rate-limited log for events that remote peers can cause
 * @param notes the module's datastore
 */
public record Tools(
    AnchoredClock clock,
    SecureRandom random,
    Counters counters,
    Alarms alarms,
    RateLimitedLog log,
    Notes notes) {}
