package io.kaiku.border.core;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/**
 * Spaces the attempts to open a dedicated path to each peer. Each counts as failed until its path
 * has worked for a while. That also covers a network that alters such paths, which ends the whole
 * circuit. Thread-safe.
 */
public final class DedicationBackoff {
  /** How long a path must work to count as a success. */
  public static final long PROVEN_MS = 30_000;

  private static final Backoff DELAYS = new Backoff(5_000, 600_000);
  private static final int MAX_PEERS = 4_096;

  private record Attempt(long atMs, long delayMs) {}

  private final SequencedMap<PeerId, Attempt> latest = new LinkedHashMap<>();

  /** Returns whether an attempt may start now, and if so records it. */
  public synchronized boolean tryStart(PeerId peer, long nowMs) {
    Attempt last = latest.get(peer);
    if (last != null && nowMs - last.atMs < last.delayMs) {
      return false;
    }
    latest.putLast(peer, new Attempt(nowMs, DELAYS.nextMs(last == null ? 0 : last.delayMs)));
    if (latest.size() > MAX_PEERS) {
      latest.pollFirstEntry();
    }
    return true;
  }

  /** Records that a path has worked for {@link #PROVEN_MS}. */
  public synchronized void onProven(PeerId peer) {
    latest.remove(peer);
  }
}
