package io.kaiku.uplink.actor;

import io.kaiku.uplink.core.UplinkResponse;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps the events of one key in order within a leaf's uplink. The leaf repeats a declined event in
 * its next sync, so a later one must not succeed in this one. Each therefore waits for the result
 * of its predecessor, here and not across the slow link. Thread-safe.
 */
final class KeyOrder {
  private static final int MAX_KEYS = 4 * UplinkResponse.MAX_UNANSWERED;

  private record Key(String topic, String key) {}

  private record Turn(Key key, CompletableFuture<Boolean> isSettled) {}

  /** The latest event of each key, unless that has been settled. */
  private final Map<Key, Turn> latest = new HashMap<>();

  private final Map<Long, Turn> running = new HashMap<>();
  private long lastNumber;

  /** Whether an event of an unknown key may have failed. */
  private boolean isBroken;

  /** Records the start of a message. The server skips those that have waited too long. */
  synchronized void onStarted(long number) {
    isBroken |= number != lastNumber + 1;
    lastNumber = number;
  }

  /**
   * Blocks until the previous event of a key has its result, and returns whether this one may
   * follow.
   */
  boolean awaitTurn(String topic, String key, long number) {
    var turn = new Turn(new Key(topic, key), new CompletableFuture<>());
    Turn previous;
    synchronized (this) {
      isBroken |= latest.size() >= MAX_KEYS;
      if (isBroken) {
        return false;
      }
      previous = latest.put(turn.key, turn);
      running.put(number, turn);
    }
    return previous == null || previous.isSettled.join();
  }

  /** Records the result of a message, and whether the leaf is done with it. */
  synchronized void onEnded(long number, boolean isSettled) {
    Turn turn = running.remove(number);
    if (turn != null) {
      turn.isSettled.complete(isSettled);
      if (isSettled) {
        latest.remove(turn.key, turn);
      }
    }
  }
}
