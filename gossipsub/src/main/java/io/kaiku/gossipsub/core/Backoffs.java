package io.kaiku.gossipsub.core;

import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/**
 * With whom not to graft in which topic, and until when (gossipsub v1.1, "PRUNE Backoff and Peer
 * Exchange"). They outlive the connection, so that a reconnect does not end them.
 */
final class Backoffs {
  /** No back-off is longer, whatever a peer asks for. */
  static final long MAX_MS = 3_600_000;

  /** Beyond this the one that was set first goes. */
  static final int MAX_ENTRIES = 20_000;

  private final long slackMs;
  private final LinkedHashMap<Key, Backoff> all = new LinkedHashMap<>();

  /** One back-off: when it was last begun, and how often the peer has broken it. */
  static final class Backoff {
    long startedMs;
    int violations;
    private long untilMs;
  }

  private record Key(String topic, PeerId peer) implements Comparable<Key> {
    @Override
    public int compareTo(Key other) {
      int byPeer = peer.compareTo(other.peer);
      return byPeer != 0 ? byPeer : topic.compareTo(other.topic);
    }
  }

  /**
   * No back-offs.
   *
   * @param slackMs how long we wait beyond the end before we graft, as the other side's clock and
   *     heartbeat are its own
   */
  Backoffs(long slackMs) {
    this.slackMs = slackMs;
  }

  /** Begins or extends a back-off, for at most {@link #MAX_MS}; it never becomes shorter. */
  void add(String topic, PeerId peer, long durationMs, long nowMs) {
    var key = new Key(topic, peer);
    long wanted = nowMs + Math.clamp(durationMs, 0, MAX_MS);
    Backoff known = all.get(key);
    if (known == null) {
      if (all.size() >= MAX_ENTRIES) {
        all.pollFirstEntry();
      }
      known = new Backoff();
      known.untilMs = wanted;
      all.put(key, known);
    }
    known.startedMs = nowMs;
    if (wanted - known.untilMs > 0) {
      known.untilMs = wanted;
    }
  }

  /** Turns seconds from the wire, an unsigned 64-bit number, into milliseconds without overflow. */
  static long toMillis(long unsignedSeconds) {
    return Long.compareUnsigned(unsignedSeconds, MAX_MS / 1000) > 0
        ? MAX_MS
        : unsignedSeconds * 1000;
  }

  /** The back-off that a GRAFT from the peer would break now. */
  @Nullable Backoff active(String topic, PeerId peer, long nowMs) {
    return remainingMs(topic, peer, nowMs) > 0 ? all.get(new Key(topic, peer)) : null;
  }

  /** Whether a GRAFT of ours would come too early. */
  boolean blocksGraft(String topic, PeerId peer, long nowMs) {
    return remainingMs(topic, peer, nowMs) > -slackMs;
  }

  /** Forgets those that have ended. */
  void expire(long nowMs) {
    all.values().removeIf(backoff -> backoff.untilMs - nowMs <= -slackMs);
  }

  int size() {
    return all.size();
  }

  private long remainingMs(String topic, PeerId peer, long nowMs) {
    Backoff known = all.isEmpty() ? null : all.get(new Key(topic, peer));
    return known == null ? Long.MIN_VALUE : known.untilMs - nowMs;
  }
}
