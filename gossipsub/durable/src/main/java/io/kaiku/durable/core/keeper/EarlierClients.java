package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;

/**
 * The peers of release 1.0 that have used a topic during the last day. They cannot use an ordered
 * topic.
 */
final class EarlierClients {
  private static final long MEMORY_MS = 86_400_000;
  private static final int MAX_PEERS = 16;

  private final SequencedMap<PeerId, Long> seenMs = new LinkedHashMap<>();

  /** Returns whether a request shows that its sender runs release 1.0. */
  static boolean hasSent(DurableMessage message) {
    return switch (message) {
      case Describe request -> !request.extended();
      case Read request -> !request.extended();
      case Heartbeat request -> request.role() == null;
      default -> false;
    };
  }

  /**
   * Records a request. Returns whether it comes from a peer of release 1.0 that was not known
   * before.
   */
  boolean onDescribe(PeerId from, Describe request, long nowMs) {
    boolean wasKnown = seenMs.remove(from) != null;
    if (request.extended()) {
      return false;
    }
    seenMs.put(from, nowMs);
    if (seenMs.size() > MAX_PEERS) {
      seenMs.pollFirstEntry();
      return false;
    }
    return !wasKnown;
  }

  List<PeerId> recent(long nowMs) {
    seenMs.values().removeIf(timeMs -> nowMs - timeMs > MEMORY_MS);
    return List.copyOf(seenMs.keySet());
  }
}
