package io.kaiku.node.carrier.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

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

  /** The same in bytes. Frequent responses keep the window moving evenly. */
  private static final int BYTES_PER_REQUEST = 128 << 10;

  /** More requests than these would double the packets, and hardly bring a result sooner. */
  private static final int REQUESTS_PER_ROUND_TRIP = 16;

  private static final long MAX_PATH_INTERVAL_MS = 10;
  private static final int SLOW_START_ROUND_TRIPS = 6;
  private static final long MAX_SLOW_START_MS = 3_000;

  /** An outstanding request, with the keys and the retained frames that it covers. */
  private record Request(List<Object> keys, int frames, long bytes, long sentAtMs) {}

  private final LinkWindow window;
  private final Deque<Request> requests = new ArrayDeque<>();
  private final Deque<F> retained = new ArrayDeque<>(0);
  private long retainedBytes;

  // The keys of the messages that were sent since the last acknowledgement request. The following
  // fields count the frames and bytes of the same period.
  private List<Object> newKeys = new ArrayList<>();
  private int newFrames;
  private long newBytes;

  private long silentSinceMs;
  private long requestedMs = Long.MIN_VALUE;

  /**
   * The estimated round-trip time of an acknowledgement request on an otherwise idle substream, or
   * -1 before the first sample.
   */
  private long roundTripMs = -1;

  /** Creates the tracker of a new substream. */
  public AckTracker(LinkWindow window) {
    this.window = window;
  }

  /**
   * Retains a sent frame until it is acknowledged.
   *
   * @param key what {@link #onResponses} returns then, or null
   */
  public void onSent(F frame, int bytes, @Nullable Object key) {
    if (key != null) {
      newKeys.add(key);
    }
    retained.add(frame);
    retainedBytes += bytes;
    newFrames++;
    newBytes += bytes;
  }

  /** Returns whether the window allows another frame, after growing if it can. */
  public boolean makeRoom() {
    return window.makeRoom(retainedBytes);
  }

  /** Returns the bytes that the window has borrowed, which the caller must release from now on. */
  public long closeWindow() {
    return window.close();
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
        idle ? newFrames > 0 : (newFrames >= MESSAGES_PER_REQUEST || newBytes >= BYTES_PER_REQUEST);
    if (!due) {
      return false;
    }
    if (requests.isEmpty()) {
      silentSinceMs = nowMs;
    }
    requests.add(new Request(newKeys, newFrames, newBytes, nowMs));
    requestedMs = nowMs;
    newKeys = new ArrayList<>();
    newFrames = 0;
    newBytes = 0;
    return true;
  }

  /**
   * Returns how long an idle sender may put off its next request, if it wants only one in each
   * interval. That is 0 if it needs none. On a long path, the interval is at least a small part of
   * the round trip.
   */
  public long deferralMs(long minIntervalMs, long nowMs) {
    long intervalMs =
        Math.max(
            minIntervalMs, Math.min(MAX_PATH_INTERVAL_MS, roundTripMs / REQUESTS_PER_ROUND_TRIP));
    return newFrames == 0 || requestedMs <= nowMs - intervalMs || requestedMs > nowMs
        ? 0
        : requestedMs + intervalMs - nowMs;
  }

  /**
   * Records responses to the oldest acknowledgement requests, and returns the keys of the messages
   * that they acknowledge.
   */
  public List<Object> onResponses(int count, long nowMs) {
    List<Object> acknowledged = new ArrayList<>();

    for (int i = 0; i < count && !requests.isEmpty(); i++) {
      Request request = requests.remove();
      acknowledged.addAll(request.keys());
      retainedBytes -= request.bytes();
      for (int frame = 0; frame < request.frames(); frame++) {
        retained.remove();
      }
      long sampleMs = nowMs - request.sentAtMs();
      sampleRoundTrip(sampleMs);
      window.onAcknowledged(request.bytes(), retainedBytes, sampleMs, roundTripMs, nowMs);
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

  /** Returns whether frames have been sent since the last request. */
  public boolean hasUnrequested() {
    return newFrames > 0;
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

  /**
   * Returns whether an acknowledgement is awaited, but for no longer than {@code baseMs} and a slow
   * start of TCP. A new or idle connection and a circuit that changes its path need several round
   * trips for a first batch.
   */
  public boolean mayBeInSlowStart(long baseMs, long nowMs) {
    long slowStartMs = Math.clamp(SLOW_START_ROUND_TRIPS * roundTripMs, 0, MAX_SLOW_START_MS);
    return !requests.isEmpty() && silenceMs(nowMs) <= baseMs + slowStartMs;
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
    if (roundTripMs < 0 || sampleMs < roundTripMs || window.hasDrained()) {
      roundTripMs = sampleMs;
    } else if (requests.isEmpty()) {
      roundTripMs += (sampleMs - roundTripMs) / 16;
    }
  }
}
