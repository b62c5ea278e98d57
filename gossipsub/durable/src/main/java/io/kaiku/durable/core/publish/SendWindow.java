package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.limit.Backoff;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;

/**
 * The unacknowledged batches of a stream at one keeper. The window grows while acknowledgements are
 * prompt, so that a fast link stays full during a sync, and a slow one gets no long queue.
 *
 * <p>On a long path it grows further, to twice the bytes that the path holds. Those are not in the
 * link's send queue, so at most {@link #MAX_BYTES} wait there on any path.
 */
final class SendWindow {
  static final long MIN_BYTES = 256 << 10;
  static final long MAX_BYTES = 4 << 20;

  /** The limit on a long path. A burst of this size fits into the link's send queue. */
  private static final long MAX_LONG_PATH_BYTES = 15 << 20;

  /** The time within which an acknowledgement is prompt. */
  static final long PROMPT_MS = 500;

  private static final Backoff TIMEOUTS = new Backoff(2_000, 16_000);

  /** The last event that was sent or needs no sending. */
  long sentUpTo;

  private final Deque<Sent> inFlight = new ArrayDeque<>();
  private long bytes;
  private long pathBytes;
  private long maxBytes = MIN_BYTES;
  private long timeoutMs = TIMEOUTS.minMs();

  /** When the oldest batch was sent, or its predecessor was acknowledged if that was later. */
  private long waitingSinceMs;

  private record Sent(long last, int bytes, long sentMs, long bytesInFlight) {}

  boolean hasRoom() {
    long longPathBytes = Math.min(pathBytes + Math.min(pathBytes, MAX_BYTES), MAX_LONG_PATH_BYTES);
    return bytes < maxBytes || (maxBytes == MAX_BYTES && bytes < longPathBytes);
  }

  /** Returns the delivery rate times the round trip without queueing. */
  long pathBytes() {
    return pathBytes;
  }

  void onSent(long last, int size, long nowMs) {
    waitingSinceMs = inFlight.isEmpty() ? nowMs : waitingSinceMs;
    inFlight.add(new Sent(last, size, nowMs, bytes + size));
    bytes += size;
  }

  void onAcknowledged(Ranges events, long leastRoundTripMs, long nowMs) {
    if (!inFlight.isEmpty() && events.contains(inFlight.getFirst().last)) {
      timeoutMs = TIMEOUTS.nextMs(nowMs - waitingSinceMs);
      waitingSinceMs = nowMs;
    }
    for (Iterator<Sent> all = inFlight.iterator(); all.hasNext(); ) {
      Sent sent = all.next();
      if (events.contains(sent.last)) {
        all.remove();
        bytes -= sent.bytes;
        long delayMs = Math.max(1, nowMs - sent.sentMs);
        // All that was in flight when the batch was sent has been delivered during its delay.
        pathBytes = sent.bytesInFlight * Math.min(leastRoundTripMs, delayMs) / delayMs;
        long change = delayMs <= PROMPT_MS ? sent.bytes : -sent.bytes / 2;
        maxBytes = Math.clamp(maxBytes + change, MIN_BYTES, MAX_BYTES);
      }
    }
  }

  /** Ends the back-off, because a refusal shows that batches arrive. */
  void onRefused() {
    timeoutMs = TIMEOUTS.minMs();
  }

  /** Starts again at the first batch that the keeper has not acknowledged, if that is overdue. */
  void rewindIfOverdue(long roundTripMs, long nowMs) {
    if (nowMs - waitingSinceMs > PROMPT_MS) {
      pathBytes = 0; // The rate is outdated.
    }
    if (!inFlight.isEmpty() && nowMs - waitingSinceMs > timeoutMs + 2 * roundTripMs) {
      rewind();
      timeoutMs = TIMEOUTS.nextMs(timeoutMs);
    }
  }

  /** Starts again at the first batch that the keeper has not acknowledged. */
  void rewind() {
    inFlight.clear();
    bytes = 0;
    sentUpTo = 0;
    maxBytes = MIN_BYTES;
  }

  /** Returns whether the oldest batch has not been acknowledged promptly. */
  boolean isLate(long nowMs) {
    return !inFlight.isEmpty() && nowMs - waitingSinceMs > PROMPT_MS;
  }
}
