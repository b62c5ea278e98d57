package io.kaiku.durable.actor;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.Set;

/**
 * Limits the consumers of a peer that start at a time. A thousand at once can delay each other's
 * responses so much that none gets its leases, and so none ever becomes quiescent. Thread-safe.
 */
final class StartQueue {
  static final int MAX_STARTING = 100;

  /** The longest turn, so that consumers without keepers do not hold up the others for good. */
  static final long MAX_TURN_MS = 15_000;

  /** A turn outlasts the opening of the subscription by this multiple, so it follows the load. */
  static final int SETTLING_FACTOR = 3;

  private final Set<Runnable> starting = new HashSet<>();
  private final SequencedSet<Runnable> waiting = new LinkedHashSet<>();

  /**
   * Returns whether a consumer may start now. Otherwise {@code start} runs later, and must not
   * block.
   */
  synchronized boolean enter(Runnable start) {
    boolean hasRoom = starting.size() < MAX_STARTING;
    (hasRoom ? starting : waiting).add(start);
    return hasRoom;
  }

  /** Ends the turn or the wait of a consumer, unless that has ended. */
  synchronized void leave(Runnable start) {
    waiting.remove(start);
    if (starting.remove(start) && !waiting.isEmpty()) {
      Runnable next = waiting.removeFirst();
      starting.add(next);
      next.run();
    }
  }
}
