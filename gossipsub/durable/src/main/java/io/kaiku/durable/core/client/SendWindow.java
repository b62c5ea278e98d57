package io.kaiku.durable.core.client;

import io.kaiku.durable.core.store.Ranges;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;

/**
 * The unacknowledged batches of a stream at one keeper. The window grows while acknowledgements are
 * prompt, so that a fast link stays full during a sync, and a slow one gets no long queue.
 */
final class SendWindow {
  static final long MIN_BYTES = 256 << 10;
  static final long MAX_BYTES = 4 << 20;

  /** The time within which an acknowledgement is prompt. */
  static final long PROMPT_MS = 500;

  static final long MIN_TIMEOUT_MS = 2_000;
  private static final long MAX_TIMEOUT_MS = 16_000;

  /** The last event that was sent or needs no sending. */
  long sentUpTo;

  /** The stable position that the keeper was last sent. */
  long stableSent;

  private final Deque<Sent> inFlight = new ArrayDeque<>();
  private long bytes;
  private long maxBytes = MIN_BYTES;
  private long timeoutMs = MIN_TIMEOUT_MS;

  /** When the oldest batch was sent, or its predecessor was acknowledged if that was later. */
  private long waitingSinceMs;

  private record Sent(long last, int bytes, long sentMs) {}

  boolean hasRoom() {
    return bytes < maxBytes;
  }

  void onSent(long last, int size, long nowMs) {
    waitingSinceMs = inFlight.isEmpty() ? nowMs : waitingSinceMs;
    inFlight.add(new Sent(last, size, nowMs));
    bytes += size;
  }

  void onAcknowledged(Ranges events, long nowMs) {
    if (!inFlight.isEmpty() && events.contains(inFlight.getFirst().last)) {
      timeoutMs = Math.clamp(2 * (nowMs - waitingSinceMs), MIN_TIMEOUT_MS, MAX_TIMEOUT_MS);
      waitingSinceMs = nowMs;
    }
    for (Iterator<Sent> all = inFlight.iterator(); all.hasNext(); ) {
      Sent sent = all.next();
      if (events.contains(sent.last)) {
        all.remove();
        bytes -= sent.bytes;
        long change = nowMs - sent.sentMs <= PROMPT_MS ? sent.bytes : -sent.bytes / 2;
        maxBytes = Math.clamp(maxBytes + change, MIN_BYTES, MAX_BYTES);
      }
    }
  }

  /** Ends the back-off, because a refusal shows that batches arrive. */
  void onRefused() {
    timeoutMs = MIN_TIMEOUT_MS;
  }

  /** Starts again at the first batch that the keeper has not acknowledged, if that is overdue. */
  void rewindIfOverdue(long roundTripMs, long nowMs) {
    if (!inFlight.isEmpty() && nowMs - waitingSinceMs > timeoutMs + 2 * roundTripMs) {
      inFlight.clear();
      bytes = 0;
      sentUpTo = 0;
      stableSent = 0;
      maxBytes = MIN_BYTES;
      timeoutMs = Math.min(MAX_TIMEOUT_MS, 2 * timeoutMs);
    }
  }
}
