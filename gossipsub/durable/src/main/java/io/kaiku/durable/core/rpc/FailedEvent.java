package io.kaiku.durable.core.rpc;

import io.kaiku.kernel.bytes.Bytes;

/**
 * What the keepers store of an unfinished event, so that its attempts outlast its consumer. Times
 * are those of the keepers' clocks.
 *
 * @param timeMs the timestamp of the event
 * @param isRetry whether it is the retry of a dead letter, which the position has already passed
 * @param sinceMs when it has first failed
 * @param crashes how often a consumer has crashed while it handled only this event
 * @param onTrial whether a consumer now handles only this event
 */
public record FailedEvent(
    EventRef event,
    long timeMs,
    String key,
    boolean isRetry,
    long sinceMs,
    Attempts attempts,
    int crashes,
    boolean onTrial) {
  static final int MAX_KEY_BYTES = 256;
  static final int MAX_ERROR_BYTES = 512;

  /** The most bytes of its encoding. */
  public static final int MAX_BYTES = MAX_KEY_BYTES + MAX_ERROR_BYTES + 192;

  /**
   * The failed attempts of an event.
   *
   * @param error the cause of the latest; empty if the event is only on trial
   * @param dueMs the earliest time of the next
   * @param delayMs the wait that was left when this was recorded, at most a day. It limits the wait
   *     if a clock has been set back since.
   */
  public record Attempts(int count, String error, long dueMs, long delayMs, boolean givenUp) {
    public static final Attempts NONE = new Attempts(0, "", 0, 0, false);

    private static final long MAX_DELAY_MS = 86_400_000;

    /** Limits the error and the delay. */
    public Attempts {
      error = truncate(error, MAX_ERROR_BYTES);
      delayMs = Math.clamp(delayMs, 0, MAX_DELAY_MS);
    }
  }

  /** Truncates the key. */
  public FailedEvent {
    key = truncate(key, MAX_KEY_BYTES);
  }

  public boolean hasFailed() {
    return !attempts.equals(Attempts.NONE);
  }

  public FailedEvent withAttempts(Attempts other) {
    return new FailedEvent(event, timeMs, key, isRetry, sinceMs, other, crashes, onTrial);
  }

  public FailedEvent withTrial(int crashCount, boolean isOnTrial) {
    return new FailedEvent(event, timeMs, key, isRetry, sinceMs, attempts, crashCount, isOnTrial);
  }

  /** Cuts a text between two characters. */
  static String truncate(String text, int maxBytes) {
    Bytes encoded = Bytes.utf8(text.substring(0, Math.min(text.length(), maxBytes)));
    int end = Math.min(encoded.size(), maxBytes);
    while (end < encoded.size() && (encoded.at(end) & 0xc0) == 0x80) {
      end--;
    }
    return encoded.slice(0, end).utf8();
  }
}
