package io.kaiku.services.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The connections, dials and back-offs of a {@link SubscriberFinder}. */
final class SubscriberDials {
  /** How long the subscriptions of a new neighbour may take to arrive. */
  private static final long GREETING_MS = 3_000;

  /** A dial can succeed without a new connection, which would leave it without a result. */
  private static final long DIAL_TIMEOUT_MS = 30_000;

  /** The longest delay is half the time for which a publisher caches its events. */
  private static final Backoff BACKOFF = new Backoff(1_000, 30_000);

  /** Any peer can announce any address, so the dials have a budget. Retries get half the burst. */
  private static final int BURST = 128;

  private static final int DIALS_PER_SECOND = 2;

  /** The states of a peer, from the nearest to a working connection to the farthest. */
  enum State {
    CONNECTED,
    /** It is connected, but its subscriptions may not have arrived. */
    GREETING,
    DIALING,
    IDLE,
    BACKING_OFF
  }

  private static final class Entry {
    State state = State.IDLE;
    long sinceMs;

    /** The failed dials and closed connections since the last lasting connection. */
    int failures;

    /** The versions of its offer in the current dial, and in the first one that has failed. */
    long dialedSeq;

    long firstFailedSeq = Long.MAX_VALUE;
    @Nullable String lastingFailure;
    boolean isReported;
    boolean wasConnected;

    void enter(State next, long nowMs) {
      state = next;
      sinceMs = nowMs;
    }
  }

  private final Map<PeerId, Entry> entries = new HashMap<>();
  private final TokenBucket budget = new TokenBucket(BURST, DIALS_PER_SECOND, 0);

  State stateOf(PeerId peer, long nowMs) {
    Entry entry = entries.get(peer);
    if (entry == null) {
      return State.IDLE;
    }
    long ageMs = nowMs - entry.sinceMs;
    return switch (entry.state) {
      case GREETING -> ageMs < GREETING_MS ? State.GREETING : State.CONNECTED;
      case DIALING -> ageMs < DIAL_TIMEOUT_MS ? State.DIALING : State.IDLE;
      case BACKING_OFF ->
          ageMs < BACKOFF.delayMs(entry.failures - 1) ? State.BACKING_OFF : State.IDLE;
      case CONNECTED, IDLE -> entry.state;
    };
  }

  /** Returns how often in a row a peer has failed, or 0 while it is connected. */
  int failuresOf(PeerId peer) {
    Entry entry = entries.get(peer);
    return entry == null || entry.state == State.GREETING ? 0 : entry.failures;
  }

  /** Returns whether dials of a peer have failed, other than because it may have stopped. */
  boolean isUndialable(PeerId peer) {
    Entry entry = entries.get(peer);
    return entry != null
        && entry.state == State.BACKING_OFF
        && (!entry.wasConnected || entry.lastingFailure != null);
  }

  /** Returns whether to dial a peer now, and if so records the dial. */
  boolean begin(ServiceOffer offer, long nowMs) {
    PeerId peer = offer.peer();
    if (stateOf(peer, nowMs) != State.IDLE
        || (failuresOf(peer) > 0 && !budget.has(BURST / 2, nowMs))
        || !budget.take(nowMs)) {
      return false;
    }
    Entry entry = entryOf(peer);
    entry.enter(State.DIALING, nowMs);
    entry.dialedSeq = offer.seq();
    return true;
  }

  void onConnected(PeerId peer, long nowMs) {
    var entry = new Entry();
    entry.failures = failuresOf(peer);
    entry.wasConnected = true;
    entry.enter(State.GREETING, nowMs);
    entries.put(peer, entry);
  }

  /** Counts as a failure, because the peer has probably stopped, or has too many connections. */
  void onDisconnected(PeerId peer, long nowMs) {
    Entry entry = entryOf(peer);
    entry.failures = nowMs - entry.sinceMs < BACKOFF.maxMs() ? entry.failures + 1 : 1;
    entry.enter(State.BACKING_OFF, nowMs);
  }

  void onFailure(PeerId peer, String cause, long nowMs) {
    Entry entry = entries.get(peer);
    if (entry != null && entry.state == State.DIALING) {
      entry.failures++;
      entry.enter(State.BACKING_OFF, nowMs);
      entry.lastingFailure = entry.dialedSeq > entry.firstFailedSeq ? cause : null;
      entry.firstFailedSeq = Math.min(entry.firstFailedSeq, entry.dialedSeq);
    }
  }

  /**
   * Returns once why a peer cannot be dialed although it runs, which it has shown by renewing its
   * offer between two failures. Otherwise it returns null.
   */
  @Nullable String pollLastingFailure(PeerId peer) {
    Entry entry = entries.get(peer);
    if (entry == null || entry.isReported || entry.lastingFailure == null) {
      return null;
    }
    entry.isReported = true;
    return entry.lastingFailure;
  }

  /** Forgets the peers that have no offer, and are neither connected nor being dialed. */
  void retain(Set<PeerId> known, long nowMs) {
    entries
        .keySet()
        .removeIf(peer -> !known.contains(peer) && stateOf(peer, nowMs).compareTo(State.IDLE) >= 0);
  }

  private Entry entryOf(PeerId peer) {
    return entries.computeIfAbsent(peer, first -> new Entry());
  }
}
