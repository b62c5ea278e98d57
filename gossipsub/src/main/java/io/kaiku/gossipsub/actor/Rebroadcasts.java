package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.Rebroadcaster.CopyObserver;
import io.kaiku.kernel.bytes.Bytes;
import java.util.LinkedHashMap;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** What the {@link Rebroadcaster}s of one peer share. Thread-safe. */
final class Rebroadcasts {
  private static final int MAX_OBSERVED = 16_384;

  /** One permit per message without a result, so that the peer's own publishes still find room. */
  final Semaphore queuePermits;

  /** The latest messages of all authors, by id. */
  private final LinkedHashMap<Bytes, Observed> observed = new LinkedHashMap<>();

  /** Spares the routers of all other peers the lock. */
  private volatile boolean used;

  private record Observed(Bytes signature, CopyObserver observer) {}

  Rebroadcasts(int maxWaiting) {
    queuePermits = new Semaphore(Math.max(1, maxWaiting / 2), true);
  }

  /** Sets the observer of a message. Returns false if a different message has this id. */
  synchronized boolean observe(Bytes id, Bytes signature, CopyObserver observer) {
    Observed earlier = observed.get(id);
    if (earlier != null && !earlier.signature().equals(signature)) {
      return false;
    }
    used = true;
    // The copy keeps the message itself from being retained.
    observed.putLast(id, new Observed(Bytes.wrap(signature.toArray()), observer));
    if (observed.size() > MAX_OBSERVED) {
      observed.pollFirstEntry();
    }
    return true;
  }

  void onCopy(Bytes id, boolean acknowledged) {
    Observed message = used ? get(id) : null;
    if (message != null) {
      message.observer().onCopy(acknowledged);
    }
  }

  private synchronized @Nullable Observed get(Bytes id) {
    return observed.get(id);
  }
}
