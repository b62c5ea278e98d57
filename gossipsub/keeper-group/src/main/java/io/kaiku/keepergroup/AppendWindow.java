package io.kaiku.keepergroup;

import java.util.ArrayDeque;
import java.util.Deque;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.jspecify.annotations.Nullable;

/**
 * The requests in flight to one follower, and what its replies prove. Thread-safe.
 *
 * <p>The next index rises when entries are sent. The match index, by which the leader commits,
 * rises only when the follower confirms the entries of a request, or reports them as committed.
 * After any outcome but a success, the window goes back, and ignores the replies to the other
 * requests in flight. Once these have ended, it allows one request at a time until one succeeds
 * (Ongaro's dissertation, section 10.2.2).
 */
final class AppendWindow {
  /** With the commit notices, this stays within {@link RequestLink#MAX_CALLS}. */
  static final int MAX_REQUESTS = 20;

  static final int MAX_BYTES = 8 << 20;

  /** A request of this size gains nothing from waiting for more entries. */
  static final int FULL_BYTES = 128 << 10;

  /**
   * Each so much of the round trip allows another small request. On a short path, entries that wait
   * for the previous reply share a message and a sync.
   */
  private static final long SPACING_MS = 4;

  private final Deque<Request> inFlight = new ArrayDeque<>();
  private long bytes;
  private long nextIndex;
  private long matchIndex = -1;
  private long leastRoundTripMs = Long.MAX_VALUE;
  private boolean isPipelining;

  /** Whether the requests in flight have been given up. They still occupy the link. */
  private boolean isDraining;

  /** A request with entries from an index on. A heartbeat has none. */
  record Request(long callId, long first, int entries, int bytes, long sentMs) {
    long last() {
      return first + entries - 1;
    }
  }

  AppendWindow(long nextIndex) {
    this.nextIndex = nextIndex;
  }

  synchronized long nextIndex() {
    return nextIndex;
  }

  synchronized long matchIndex() {
    return matchIndex;
  }

  synchronized @Nullable Request oldest() {
    return inFlight.peek();
  }

  synchronized boolean isEmpty() {
    return inFlight.isEmpty();
  }

  synchronized boolean isFull() {
    return !hasRoomFor(FULL_BYTES);
  }

  /** Returns whether a request with entries of some size may be sent now. */
  synchronized boolean hasRoomFor(int size) {
    return inFlight.isEmpty()
        || (isPipelining
            && inFlight.size() < MAX_REQUESTS
            && bytes + size <= MAX_BYTES
            && (size >= FULL_BYTES || inFlight.size() <= leastRoundTripMs / SPACING_MS));
  }

  /**
   * Adds a request. Returns false if it must not be sent, because the window has gone back or is
   * full.
   */
  synchronized boolean add(Request request) {
    if (request.first != nextIndex || !hasRoomFor(request.bytes)) {
      return false;
    }
    inFlight.add(request);
    bytes += request.bytes;
    nextIndex += request.entries;
    return true;
  }

  /** Handles what has arrived as the reply to a request. Returns false if it is no such reply. */
  synchronized boolean onReply(Request request, AppendEntriesReplyProto reply, long nowMs) {
    if (isDraining || !inFlight.contains(request)) {
      remove(request);
      return true;
    }
    if (reply.getServerReply().getCallId() != request.callId) {
      return false;
    }
    leastRoundTripMs = Math.min(leastRoundTripMs, nowMs - request.sentMs);
    if (reply.getResult() == AppendResult.INCONSISTENCY) {
      // The same request would be rejected again.
      long wanted = reply.getNextIndex();
      restartAt(Math.max(0, wanted == request.first ? wanted - 1 : wanted));
      remove(request);
      // A follower rejects committed entries, so it would never confirm those whose reply was lost.
      matchIndex = Math.max(matchIndex, reply.getFollowerCommit());
      return true;
    }
    if (reply.getResult() != AppendResult.SUCCESS
        || (request.entries > 0 && reply.getMatchIndex() != request.last())) {
      return false;
    }
    remove(request);
    // A heartbeat succeeds also if the entries before it are not synced.
    if (request.entries > 0) {
      matchIndex = Math.max(matchIndex, request.last());
      isPipelining = true;
    }
    return true;
  }

  /** Handles a request without a usable reply. Returns false if it had been given up. */
  synchronized boolean onFailure(Request request) {
    if (isDraining || !inFlight.contains(request)) {
      remove(request);
      return false;
    }
    restartAt(Math.max(inFlight.getFirst().first, matchIndex + 1));
    remove(request);
    // The next connection may take another path.
    leastRoundTripMs = Long.MAX_VALUE;
    return true;
  }

  /** Continues after a snapshot, which has replaced the follower's entries. */
  synchronized void onSnapshot(long index) {
    matchIndex = index;
    restartAt(index + 1);
  }

  private void restartAt(long index) {
    isDraining = !inFlight.isEmpty();
    nextIndex = index;
    isPipelining = false;
  }

  private void remove(Request request) {
    bytes -= inFlight.remove(request) ? request.bytes : 0;
    isDraining &= !inFlight.isEmpty();
  }
}
