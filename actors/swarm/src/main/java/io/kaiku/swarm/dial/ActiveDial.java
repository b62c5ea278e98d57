package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.swarm.dial.DialFailure.AddressFailure;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/**
 * The state of a dial to one target: its waiting requests, attempts in flight, and queued
 * addresses.
 */
final class ActiveDial {
  final long id;
  final DialTarget target;

  /** The requests that are waiting for this dial. */
  final Set<Long> requestIds = new LinkedHashSet<>();

  /** DNS lookups in flight, by ID. */
  final Map<Long, Multiaddr> lookups = new LinkedHashMap<>();

  /** Attempts in flight, by ID. */
  final Map<Long, Multiaddr> attempts = new LinkedHashMap<>();

  /** All addresses that the requests have supplied. */
  final Set<Multiaddr> suppliedAddresses = new LinkedHashSet<>();

  /** Addresses supplied by the local user, and the addresses that they resolve to. */
  final Set<Multiaddr> userAddresses = new LinkedHashSet<>();

  final List<AddressFailure> failures = new ArrayList<>();

  /**
   * Failed attempts. They are recorded when the dial ends, because their meaning depends on its
   * result.
   */
  final List<DialSuccessEstimator.FailedAttempt> failedAttempts = new ArrayList<>();

  /** Whether one of the addresses is a listen address of the local peer. */
  boolean dialedSelf;

  boolean ignoreBackoff;

  /** Whether any attempt or DNS lookup has been started. */
  boolean attempted;

  /** The shortest remaining back-off among the skipped addresses, or 0 if none was skipped. */
  long backoffMs;

  private final Set<Multiaddr> seen = new LinkedHashSet<>();
  private final Set<Multiaddr> skipped = new LinkedHashSet<>();
  private final Deque<ScheduledAddress> queue = new ArrayDeque<>();
  private boolean timerSet;
  private long timerAtMs;

  ActiveDial(long id, DialTarget target) {
    this.id = id;
    this.target = target;
  }

  /** Records an address. Returns false if it is a duplicate or the address limit is reached. */
  boolean markSeen(Multiaddr address, int maxAddresses) {
    return seen.size() < maxAddresses && seen.add(address);
  }

  int remainingCapacity(int maxAddresses) {
    return maxAddresses - seen.size();
  }

  /** Returns the failures so far, plus an entry for each attempt and lookup still in flight. */
  List<AddressFailure> failuresSoFar() {
    List<AddressFailure> all = new ArrayList<>(failures);
    attempts.values().forEach(open -> all.add(new AddressFailure(open, "no response yet")));
    lookups.values().forEach(name -> all.add(new AddressFailure(name, "not resolved yet")));
    return all;
  }

  void addFailure(Multiaddr address, String reason) {
    failures.add(new AddressFailure(address, reason));
  }

  /** Adds a failure, unless it is a duplicate or there are {@code maxFailures} already. */
  void addFailureOnce(Multiaddr address, String reason, int maxFailures) {
    if (failures.size() < maxFailures && !failures.contains(new AddressFailure(address, reason))) {
      addFailure(address, reason);
    }
  }

  void skipForBackoff(Multiaddr address, long remainingMs) {
    skipped.add(address);
    addFailure(address, "failed recently, in back-off for " + remainingMs + " ms");
    backoffMs = backoffMs == 0 ? remainingMs : Math.min(backoffMs, remainingMs);
  }

  /**
   * Removes and returns the addresses that were skipped for back-off, so that they can be added
   * again.
   */
  List<Multiaddr> takeSkipped() {
    List<Multiaddr> taken = List.copyOf(skipped);
    failures.removeIf(failure -> skipped.contains(failure.address()));
    seen.removeAll(skipped);
    skipped.clear();
    backoffMs = 0;
    return taken;
  }

  /** Rebuilds the queue by ranking the new addresses together with those already queued. */
  void plan(
      Collection<Multiaddr> added,
      long fromMs,
      Function<List<Multiaddr>, List<DialPlan.Step>> ranking) {
    List<Multiaddr> waiting = new ArrayList<>(added);
    queue.forEach(due -> waiting.add(due.address));
    queue.clear();
    for (DialPlan.Step step : ranking.apply(waiting)) {
      if (waiting.remove(step.address())) {
        queue.add(new ScheduledAddress(step.address(), fromMs + step.delayMs()));
      }
    }
    waiting.forEach(address -> addFailure(address, "excluded by the dial policy"));
  }

  boolean hasNext() {
    return !queue.isEmpty();
  }

  /** Returns when the next address is due. Requires {@link #hasNext}. */
  long nextAtMs() {
    return queue.element().atMs;
  }

  Multiaddr next() {
    return queue.element().address;
  }

  Multiaddr takeNext() {
    return queue.remove().address;
  }

  boolean isExhausted() {
    return queue.isEmpty() && attempts.isEmpty() && lookups.isEmpty();
  }

  /**
   * Returns whether a timer must be set for {@code atMs}, and records it. An earlier pending timer
   * suffices.
   */
  boolean needsTimer(long atMs, long nowMs) {
    if (timerSet && timerAtMs - nowMs > 0 && timerAtMs - atMs <= 0) {
      return false;
    }
    timerSet = true;
    timerAtMs = atMs;
    return true;
  }

  private record ScheduledAddress(Multiaddr address, long atMs) {}
}
