package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.Rebroadcaster.CopyObserver;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** What the {@link Rebroadcaster}s of one peer share. Thread-safe. */
final class Rebroadcasts {
  /** The most topics that one author may use within {@link #TOPIC_IDLE_MS}. */
  static final int MAX_TOPICS_PER_AUTHOR = 256;

  private static final long TOPIC_IDLE_MS = 60_000;

  /**
   * Beyond this many uses the oldest are forgotten, and only the router's limit on topics applies.
   */
  private static final int MAX_USES = 65_536;

  private static final int MAX_OBSERVED = 16_384;

  /** One permit per message without a result, so that the peer's own publishes still find room. */
  final Semaphore queuePermits;

  /** The latest messages of all authors, by id. */
  private final LinkedHashMap<Bytes, Observed> observed = new LinkedHashMap<>();

  /** When each author last used each topic, oldest first. */
  private final LinkedHashMap<Use, Long> usedMs = new LinkedHashMap<>();

  private final Map<PeerId, Integer> topicCounts = new HashMap<>();

  /** Spares the routers of all other peers the lock. */
  private volatile boolean used;

  private record Use(PeerId author, String topic) {}

  private record Observed(Bytes signature, CopyObserver observer) {}

  Rebroadcasts(int maxWaiting) {
    queuePermits = new Semaphore(Math.max(1, maxWaiting / 2), true);
  }

  /** Records that an author uses a topic. Returns false if it already uses too many others. */
  synchronized boolean useTopic(PeerId author, String topic, long nowMs) {
    while (usedMs.size() >= MAX_USES
        || (!usedMs.isEmpty() && nowMs - usedMs.firstEntry().getValue() >= TOPIC_IDLE_MS)) {
      topicCounts.computeIfPresent(
          usedMs.pollFirstEntry().getKey().author(), (key, count) -> count == 1 ? null : count - 1);
    }
    var use = new Use(author, topic);
    if (!usedMs.containsKey(use)) {
      if (topicCounts.getOrDefault(author, 0) == MAX_TOPICS_PER_AUTHOR) {
        return false;
      }
      topicCounts.merge(author, 1, Integer::sum);
    }
    usedMs.putLast(use, nowMs);
    return true;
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
