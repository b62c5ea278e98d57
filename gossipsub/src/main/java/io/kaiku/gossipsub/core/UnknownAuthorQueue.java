package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Extension.Served;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Holds the messages that have overtaken the credential of their author, in the order of arrival.
 * The neighbour that has forwarded one has verified that credential, and is about to pass it on.
 */
final class UnknownAuthorQueue {
  /** How long a message waits. It allows for a request that times out and is sent elsewhere. */
  private static final long TIMEOUT_MS = 5_000;

  // Nothing in these messages has been verified, so a neighbour can fill its share at will.
  private static final long MAX_BYTES = 16 << 20;
  private static final long MAX_NEIGHBOUR_BYTES = 4 << 20;
  private static final int ENTRY_BYTES = 1_024;

  private final Map<PeerId, Long> bytesByNeighbour = new LinkedHashMap<>();
  private List<Held> held = new ArrayList<>();
  private long bytes;

  record Held(PeerId from, GossipMessage message, Served served, long sinceMs) {
    long bytes() {
      return (long) ENTRY_BYTES + message.encodedSize();
    }
  }

  /** Returns false if there is no room. */
  boolean add(PeerId from, GossipMessage message, Served served, long nowMs) {
    if (bytes >= MAX_BYTES || bytesByNeighbour.getOrDefault(from, 0L) >= MAX_NEIGHBOUR_BYTES) {
      return false;
    }
    var entry = new Held(from, message.detached(), served, nowMs);
    held.add(entry);
    account(entry, 1);
    return true;
  }

  /** Removes and returns the messages that have waited too long. */
  List<Held> takeOverdue(long nowMs) {
    return take(entry -> nowMs - entry.sinceMs >= TIMEOUT_MS);
  }

  /** Removes and returns the messages that match. */
  List<Held> take(Predicate<Held> condition) {
    if (held.isEmpty()) {
      return List.of();
    }
    List<Held> taken = new ArrayList<>();
    List<Held> kept = new ArrayList<>();
    held.forEach(entry -> (condition.test(entry) ? taken : kept).add(entry));
    held = kept;
    taken.forEach(entry -> account(entry, -1));
    return taken;
  }

  private void account(Held entry, int sign) {
    bytes += sign * entry.bytes();
    bytesByNeighbour.merge(
        entry.from, sign * entry.bytes(), (sum, change) -> sum + change == 0 ? null : sum + change);
  }
}
