package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.SequencedMap;
import java.util.SequencedSet;

/** The declarations of the local peer that one replica has accepted or refused. Not thread-safe. */
public final class DeclarationCache {
  /** A refusal expires, because the replica may be upgraded and keep its peer ID. */
  static final long REFUSAL_MS = 10_000;

  static final int MAX_ENTRIES = 256;

  private final SequencedSet<Bytes> accepted = new LinkedHashSet<>();
  private final SequencedMap<Bytes, Long> refusedAtMs = new LinkedHashMap<>();

  /** Records a call that has run. As a last resort, it does not end a refusal. */
  public void onAccepted(Bytes declaration, boolean lastResort) {
    if (!lastResort) {
      refusedAtMs.remove(declaration);
    }
    if (accepted.add(declaration) && accepted.size() > MAX_ENTRIES) {
      accepted.removeFirst();
    }
  }

  public void onRefused(Bytes declaration, long nowMs) {
    accepted.remove(declaration);
    refusedAtMs.putLast(declaration, nowMs);
    if (refusedAtMs.size() > MAX_ENTRIES) {
      Bytes oldest = refusedAtMs.sequencedKeySet().removeFirst();
      accepted.remove(oldest);
    }
  }

  /** Forgets what was accepted, because a new channel may lead to another implementation. */
  public void onNewChannel() {
    accepted.clear();
  }

  /** Returns whether calls may omit a declaration. */
  public boolean isAccepted(Bytes declaration, boolean lastResort) {
    return accepted.contains(declaration) && (lastResort || !refusedAtMs.containsKey(declaration));
  }

  /** Returns whether calls with a declaration should go to other replicas. */
  public boolean isRefused(Bytes declaration, long nowMs) {
    Long atMs = refusedAtMs.get(declaration);
    return atMs != null && nowMs - atMs < REFUSAL_MS;
  }
}
