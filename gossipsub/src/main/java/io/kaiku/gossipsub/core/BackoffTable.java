package io.kaiku.gossipsub.core;

import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The back-offs during which a peer must not be grafted in a topic (gossipsub v1.1, "PRUNE Backoff
 * and Peer Exchange"). They outlive the connection, so that reconnecting does not end them.
 */
final class BackoffTable {
  /** The longest back-off, regardless of what a PRUNE requests. */
  static final long MAX_MS = 3_600_000;

  /** The maximum number of back-offs. Beyond it, the oldest is evicted. */
  static final int MAX_ENTRIES = 20_000;

  private final long slackMs;
  private final LinkedHashMap<Key, Backoff> entries = new LinkedHashMap<>();

  /** One back-off, with the time of its last renewal and the number of GRAFTs that violated it. */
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
   * Creates an empty table.
   *
   * @param slackMs how long to wait beyond the end of a back-off before grafting, because the
   *     remote peer's clock and heartbeat are not in step with the local ones
   */
  BackoffTable(long slackMs) {
    this.slackMs = slackMs;
  }

  /** Starts or extends a back-off, for at most {@link #MAX_MS}. It is never shortened. */
  void add(String topic, PeerId peer, long durationMs, long nowMs) {
    var key = new Key(topic, peer);
    long endMs = nowMs + Math.clamp(durationMs, 0, MAX_MS);
    Backoff backoff = entries.get(key);
    if (backoff == null) {
      if (entries.size() >= MAX_ENTRIES) {
        entries.pollFirstEntry();
      }
      backoff = new Backoff();
      backoff.untilMs = endMs;
      entries.put(key, backoff);
    }
    backoff.startedMs = nowMs;
    if (endMs - backoff.untilMs > 0) {
      backoff.untilMs = endMs;
    }
  }

  /**
   * Converts an unsigned 64-bit number of seconds from the wire to milliseconds, without overflow.
   */
  static long toMillis(long unsignedSeconds) {
    return Long.compareUnsigned(unsignedSeconds, MAX_MS / 1000) > 0
        ? MAX_MS
        : unsignedSeconds * 1000;
  }

  /** Returns the back-off that a GRAFT from the peer would violate now, or null. */
  @Nullable Backoff active(String topic, PeerId peer, long nowMs) {
    return remainingMs(topic, peer, nowMs) > 0 ? entries.get(new Key(topic, peer)) : null;
  }

  /** Returns whether it is too early to send a GRAFT to the peer. */
  boolean blocksGraft(String topic, PeerId peer, long nowMs) {
    return remainingMs(topic, peer, nowMs) > -slackMs;
  }

  /** Removes the back-offs that have ended. */
  void expire(long nowMs) {
    entries.values().removeIf(backoff -> backoff.untilMs - nowMs <= -slackMs);
  }

  int size() {
    return entries.size();
  }

  private long remainingMs(String topic, PeerId peer, long nowMs) {
    Backoff backoff = entries.isEmpty() ? null : entries.get(new Key(topic, peer));
    return backoff == null ? Long.MIN_VALUE : backoff.untilMs - nowMs;
  }
}
