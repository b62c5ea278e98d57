package io.kaiku.node.carrier.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * The sender's side of the cumulative acknowledgements on one substream. Not thread-safe.
 *
 * <p>The sender writes an empty message to request an acknowledgement of all earlier messages. The
 * receiver responds to each request, in order, with one byte in the opposite direction. This class
 * decides when to send a request, matches responses to messages, retains unacknowledged frames for
 * retransmission, and estimates the round-trip time.
 *
 * @param <F> the frame type
 */
public final class AckTracker<F> {

  /**
   * The upper limit of the acknowledgement timeout, however long the round trips are. Only a higher
   * configured minimum exceeds it.
   */
  public static final long MAX_TIMEOUT_MS = 1_000;

  /** The number of messages after which a busy sender requests an acknowledgement. */
  private static final int MESSAGES_PER_REQUEST = 64;

  /**
   * The interval between acknowledgement requests while the sent messages need no acknowledgement.
   * These requests detect a peer that has stopped reading.
   */
  private static final long LIVENESS_INTERVAL_MS = 1_000;

  /**
   * The age at which an unanswered request is forgotten. This bounds the state that is kept for a
   * peer that reads but never responds.
   */
  private static final long REQUEST_EXPIRY_MS = 10_000;

  /** An outstanding request, with the keys and the retained frames that it covers. */
  private record Request(List<Object> keys, int frames, long bytes, long sentAtMs) {}

  private final int windowBytes;
  private final Deque<Request> requests = new ArrayDeque<>();
  private final Deque<F> retained = new ArrayDeque<>(0);
  private long retainedBytes;

  // The keys of the messages that were sent since the last acknowledgement request. The following
  // fields count the messages, frames and bytes of the same period.
  private List<Object> newKeys = new ArrayList<>();
  private int newMessages;
  private int newFrames;
  private long newBytes;

  private long lastRequestMs;
  private long silentSinceMs;

  /**
   * The number of acknowledgement requests that have expired unanswered. Responses arrive in order,
   * so this many late responses must be skipped.
   */
  private long expired;

  /**
   * The estimated round-trip time of an acknowledgement request on an otherwise idle substream, or
   * -1 before the first sample.
   */
  private long roundTripMs = -1;

  /**
   * Creates the tracker of a new substream.
   *
   * @param windowBytes how many unacknowledged bytes to retain; 0 retains nothing and sets no limit
   */
  public AckTracker(int windowBytes) {
    this.windowBytes = windowBytes;
  }

  /**
   * Records a sent message whose key {@link #onResponses} returns once the message is acknowledged.
   */
  public void onSent(Object key) {
    newKeys.add(key);
    newMessages++;
  }

  /**
   * Records a sent message that has no key, so that {@link #onResponses} does not report its
   * acknowledgement.
   */
  public void onSent() {
    newMessages++;
  }

  /** Retains a sent frame until it is acknowledged, unless the retransmission window is 0. */
  public void retain(F frame, int bytes) {
    if (windowBytes > 0) {
      retained.add(frame);
      retainedBytes += bytes;
      newFrames++;
      newBytes += bytes;
    }
  }

  /** Returns whether the sender must wait for an acknowledgement before it sends another frame. */
  public boolean isWindowFull() {
    return windowBytes > 0 && retainedBytes >= windowBytes;
  }

  /** Returns the retained frames, the oldest first. */
  public List<F> retained() {
    return List.copyOf(retained);
  }

  /**
   * Returns whether an acknowledgement request is due. If so, the caller must write one, and it is
   * recorded as sent.
   *
   * @param idle whether the sender has no frame that it could write now
   */
  public boolean pollRequest(boolean idle, long nowMs) {
    boolean due =
        idle
            ? !newKeys.isEmpty()
                || newFrames > 0
                || (newMessages > 0 && nowMs - lastRequestMs >= LIVENESS_INTERVAL_MS)
            : Math.max(newMessages, newFrames) >= MESSAGES_PER_REQUEST;
    if (!due) {
      return false;
    }
    if (requests.isEmpty()) {
      silentSinceMs = nowMs;
    }
    requests.add(new Request(newKeys, newFrames, newBytes, nowMs));
    while (retained.isEmpty() && oldestRequestAgeMs(nowMs) > REQUEST_EXPIRY_MS) {
      requests.remove();
      expired++;
    }
    lastRequestMs = nowMs;
    newKeys = new ArrayList<>();
    newMessages = 0;
    newFrames = 0;
    newBytes = 0;
    return true;
  }

  /**
   * Records responses to the oldest acknowledgement requests, and returns the keys of the messages
   * that they acknowledge.
   */
  public List<Object> onResponses(int count, long nowMs) {
    List<Object> acknowledged = new ArrayList<>();
    long skipped = Math.min(expired, count);
    expired -= skipped;
    for (long i = skipped; i < count && !requests.isEmpty(); i++) {
      Request request = requests.remove();
      acknowledged.addAll(request.keys());
      retainedBytes -= request.bytes();
      for (int frame = 0; frame < request.frames(); frame++) {
        retained.remove();
      }
      if (requests.isEmpty()) {
        sampleRoundTrip(nowMs - request.sentAtMs());
      }
    }
    silentSinceMs = nowMs;
    return acknowledged;
  }

  /** Stops waiting because the substream has ended, and returns the unacknowledged keys. */
  public List<Object> abandon() {
    List<Object> unacknowledged = new ArrayList<>();
    requests.forEach(request -> unacknowledged.addAll(request.keys()));
    unacknowledged.addAll(newKeys);
    requests.clear();
    newKeys = new ArrayList<>();
    return unacknowledged;
  }

  /**
   * Returns whether an acknowledgement request is unanswered, or a message with a key is
   * unacknowledged.
   */
  public boolean isWaiting() {
    return !requests.isEmpty() || !newKeys.isEmpty();
  }

  /** Returns the age of the oldest outstanding request, or 0 if there is none. */
  public long oldestRequestAgeMs(long nowMs) {
    return requests.isEmpty() ? 0 : nowMs - requests.element().sentAtMs();
  }

  /**
   * Returns how long the peer has been silent while an acknowledgement request was outstanding, or
   * 0 if none is outstanding.
   */
  public long silenceMs(long nowMs) {
    return requests.isEmpty() ? 0 : nowMs - silentSinceMs;
  }

  /** Returns the acknowledgement timeout, which is at least {@code minMs}. */
  public long timeoutMs(long minMs) {
    long maxMs = Math.max(minMs, MAX_TIMEOUT_MS);
    return roundTripMs < 0 ? maxMs : Math.min(maxMs, minMs + 2 * roundTripMs);
  }

  /**
   * Updates the round-trip estimate. A shorter sample is adopted at once and a longer one
   * gradually, so that queueing delay does not inflate the estimate.
   */
  private void sampleRoundTrip(long sampleMs) {
    roundTripMs =
        roundTripMs < 0 || sampleMs < roundTripMs
            ? sampleMs
            : roundTripMs + (sampleMs - roundTripMs) / 16;
  }
}
