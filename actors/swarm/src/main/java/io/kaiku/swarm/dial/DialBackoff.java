package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * Tracks failed addresses per target, and how long each must not be dialed again. The number of
 * addresses is bounded: the target whose last failure is oldest is evicted first.
 */
final class DialBackoff {
  private final DialConfig.BackOff config;
  private final Map<DialTarget, TargetState> targets = new LinkedHashMap<>();
  private int addresses;

  DialBackoff(DialConfig.BackOff config) {
    this.config = config;
  }

  /** Returns the remaining back-off of an address in milliseconds, or 0 if it may be dialed. */
  long remainingMs(DialTarget target, Multiaddr address, long nowMs) {
    TargetState state = targets.get(target);
    Failures failures = state == null ? null : state.failures.get(address);
    return failures == null ? 0 : Math.max(0, failures.untilMs - nowMs);
  }

  /**
   * Records a failure and extends the back-off. Reaching the wrong peer gives the maximum at once.
   */
  void recordFailure(DialTarget target, Multiaddr address, boolean wrongPeer, long nowMs) {
    expire(nowMs);
    TargetState state = targets.remove(target);
    state = state == null ? new TargetState() : state;
    targets.put(target, state);
    Failures before = state.failures.get(address);
    long longestMs = config.longest().toMillis();
    int count = before == null || nowMs - before.untilMs > longestMs ? 1 : before.count + 1;
    long waitMs = wrongPeer ? longestMs : waitMs(count);
    state.failures.put(address, new Failures(count, nowMs + waitMs, wrongPeer));
    recount(state);
    evict();
  }

  /**
   * Remembers the addresses of a failed dial, so that {@link #resetIfNewAddress} can detect new
   * ones.
   */
  void recordUnreachable(DialTarget target, Collection<Multiaddr> supplied) {
    TargetState state = targets.get(target);
    if (state != null) {
      state.supplied.clear();
      state.supplied.addAll(supplied);
      recount(state);
      evict();
    }
  }

  /**
   * Clears the target's back-off if it has a new address, which suggests that it has restarted.
   * Addresses that led to the wrong peer stay in back-off.
   */
  void resetIfNewAddress(DialTarget target, Collection<Multiaddr> supplied) {
    TargetState state = targets.get(target);
    if (state == null || state.supplied.isEmpty() || state.supplied.containsAll(supplied)) {
      return;
    }
    state.failures.values().removeIf(failures -> !failures.wrongPeer);
    state.supplied.clear();
    recount(state);
    if (state.failures.isEmpty()) {
      targets.remove(target);
    }
  }

  void clear(DialTarget target) {
    TargetState state = targets.remove(target);
    addresses -= state == null ? 0 : state.counted;
  }

  /** Returns the number of tracked addresses. */
  int size() {
    return addresses;
  }

  private void recount(TargetState state) {
    int size = state.failures.size() + state.supplied.size();
    addresses += size - state.counted;
    state.counted = size;
  }

  /** Forgets the targets whose failures are too old to prolong another back-off. */
  private void expire(long nowMs) {
    long longestMs = config.longest().toMillis();
    while (!targets.isEmpty()) {
      var oldest = targets.entrySet().iterator().next();
      if (oldest.getValue().failures.values().stream()
          .anyMatch(failures -> nowMs - failures.untilMs <= longestMs)) {
        return;
      }
      clear(oldest.getKey());
    }
  }

  private void evict() {
    while (addresses > config.maxAddresses()) {
      clear(targets.keySet().iterator().next());
    }
  }

  private long waitMs(int count) {
    long square = (long) (count - 1) * (count - 1);
    long longestMs = config.longest().toMillis();
    long stepMs = config.step().toMillis();
    if (stepMs > 0 && square > longestMs / stepMs) {
      return longestMs;
    }
    return Math.min(config.first().toMillis() + stepMs * square, longestMs);
  }

  private record Failures(int count, long untilMs, boolean wrongPeer) {}

  private static final class TargetState {
    private final Map<Multiaddr, Failures> failures = new LinkedHashMap<>();
    private final Set<Multiaddr> supplied = new LinkedHashSet<>();
    private int counted;
  }
}
