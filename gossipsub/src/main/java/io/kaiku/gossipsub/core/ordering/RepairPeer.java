package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/**
 * A neighbour as a source of repairs: the requests that it has not answered, and a penalty that
 * ranks it behind other sources when it is slow, withholds batches or forges them.
 */
final class RepairPeer {

  /** The most streams for which one neighbour's heads are ahead of this peer. */
  static final int MAX_HINTS = 4_096;

  static final int MAX_REQUESTS = 64;
  private static final long MIN_TIMEOUT_MS = 1_000;
  private static final long MAX_TIMEOUT_MS = 8_000;

  // Penalties, in the unit of the costs in Recovery: roughly milliseconds of delay.
  static final long BUSY = 100;
  static final long SHORT_RESPONSE = 300;
  static final long FAILURE = 5_000;
  private static final long DISTRUSTED = 10_000;
  private static final long MAX_PENALTY = 30_000;

  final PeerId id;

  /**
   * The unanswered requests, oldest first. An overdue one stays, because its response may follow.
   */
  final Map<StreamId, Request> requests = new LinkedHashMap<>();

  int hints;

  /** The number of responses that await verification. */
  int verifying;

  private long penalty;
  private long expectedMs;

  record Request(long from, long sentMs, int responses) {}

  RepairPeer(PeerId id) {
    this.id = id;
  }

  boolean hasCapacity(StreamId stream) {
    return requests.size() + verifying < MAX_REQUESTS || requests.containsKey(stream);
  }

  /** Removes an answered request. Returns whether a further response to it is expected. */
  boolean onResponse(StreamControl.Repair response, long nowMs) {
    Request request = Objects.requireNonNull(requests.remove(response.stream()));
    onElapsed(nowMs - request.sentMs);
    boolean continues =
        response.next() > request.from && request.responses > 1 && verifying < MAX_REQUESTS / 2;
    if (continues) {
      requests.put(response.stream(), new Request(response.next(), nowMs, request.responses - 1));
    }
    return continues;
  }

  long timeoutMs(long roundTripMs) {
    return Math.min(MAX_TIMEOUT_MS, Math.max(MIN_TIMEOUT_MS + 4 * roundTripMs, 2 * expectedMs));
  }

  /** Records how long a response took, or how long this peer waited for it in vain. */
  void onElapsed(long elapsedMs) {
    expectedMs = Math.min(elapsedMs, MAX_TIMEOUT_MS);
  }

  /** Returns the cost of asking this neighbour, based on its earlier responses. */
  long cost() {
    return penalty + expectedMs;
  }

  void penalise(long amount) {
    penalty = Math.min(MAX_PENALTY, penalty + amount);
  }

  /** Ranks this neighbour behind the others, without making it distrusted. */
  void suspect() {
    penalty = Math.max(penalty, FAILURE);
  }

  /** Returns whether its heads are ignored, and a gap may be given up without its response. */
  boolean isDistrusted() {
    return penalty >= DISTRUSTED;
  }

  void heartbeat(long nowMs) {
    penalty = penalty * 7 / 8;
    requests.values().removeIf(request -> nowMs - request.sentMs > 2 * MAX_TIMEOUT_MS);
  }
}
