package io.kaiku.streams.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.node.AnchoredClock;
import io.kaiku.streams.Registration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;

/**
 * The events of one peer: counts them by topic, chooses which of its own are traced, and notes when
 * traced ones came. Events are traced only while somebody watches or listens. Thread-safe.
 */
final class EventSampler implements PubSub.Tracer {

  /** Topics that are counted. A status names only the busiest, so the quietest are evicted. */
  static final int MAX_TOPICS = 4_096;

  /** Further ones of one topic are traced only after so many shares of this peer. */
  private static final int TOPIC_SHARES = 10;

  /** The share of this peer while nobody watches, but somebody listens. */
  private static final long LISTENED_MS = 1_000;

  private final Map<String, Counts> topics = new ConcurrentHashMap<>();
  private final Deque<Sighting> sightings = new ArrayDeque<>();
  private final Set<Consumer<Sighting>> listeners = new CopyOnWriteArraySet<>();
  private final AnchoredClock clock;

  /** How often this peer may trace an event, in milliseconds; 0: nobody watches. */
  private volatile long shareMs;

  /** Only for the actor of the router, as {@link Counts#tracedMs}. */
  private long tracedMs;

  /** The events of one topic since the peer began. */
  static final class Counts {
    final LongAdder published = new LongAdder();
    final LongAdder received = new LongAdder();
    final LongAdder missed = new LongAdder();
    private long tracedMs;

    long events() {
      return published.sum() + received.sum();
    }
  }

  /** Nothing has come yet. */
  EventSampler(AnchoredClock clock) {
    this.clock = clock;
  }

  /** Traces events from now on, one in so many milliseconds at most. */
  void trace(long everyMs) {
    shareMs = everyMs;
  }

  /** Traces no more events, and forgets what was noted. */
  void rest() {
    shareMs = 0;
    synchronized (sightings) {
      sightings.clear();
    }
  }

  /** Tells of traced events as they come, on the thread of the router. */
  Registration listen(Consumer<Sighting> listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }

  /** All topics that had events, a live view. */
  Set<String> topics() {
    return topics.keySet();
  }

  /** Returns the counts of a topic, which are all zero if it has none. */
  Counts peek(String topic) {
    Counts known = topics.get(topic);
    return known == null ? new Counts() : known;
  }

  /** Returns the counts of a topic, and starts them if it has none. */
  Counts of(String topic) {
    Counts known = topics.get(topic);
    if (known != null) {
      return known;
    }
    if (topics.size() >= MAX_TOPICS) {
      evictQuietHalf();
    }
    return topics.computeIfAbsent(topic, first -> new Counts());
  }

  private void evictQuietHalf() {
    topics.entrySet().stream()
        .map(topic -> Map.entry(topic.getKey(), topic.getValue().events()))
        .sorted(Map.Entry.comparingByValue())
        .limit(MAX_TOPICS / 2)
        .forEach(quiet -> topics.remove(quiet.getKey()));
  }

  /** The traced events that came after a moment, the oldest first; forgets those before. */
  List<Sighting> since(long fromMs) {
    synchronized (sightings) {
      while (!sightings.isEmpty() && sightings.element().atMs() < fromMs) {
        sightings.remove();
      }
      return List.copyOf(sightings);
    }
  }

  /** Those of which it is wished; of others one now and then, and the next of a quiet topic. */
  @Override
  public synchronized boolean shouldTrace(String topic, boolean wished) {
    long everyMs = shareMs > 0 || listeners.isEmpty() ? shareMs : LISTENED_MS;
    if (everyMs == 0 || topic.equals(PubSub.OVERLAY_TOPIC)) {
      return false;
    }
    if (wished) {
      return true;
    }
    long nowMs = clock.nowMs();
    Counts counts = of(topic);
    if (nowMs - tracedMs < everyMs || nowMs - counts.tracedMs < TOPIC_SHARES * everyMs) {
      return false;
    }
    tracedMs = nowMs;
    counts.tracedMs = nowMs;
    return true;
  }

  @Override
  public void onDelivered(Delivered event, boolean own, long missed) {
    Counts counts = of(event.message().topic());
    (own ? counts.published : counts.received).increment();
    if (missed > 0) {
      counts.missed.add(missed);
    }
    if ((shareMs > 0 || !listeners.isEmpty()) && event.message().isTraced()) {
      Sighting sighting = Sighting.of(event, wallMs());
      listeners.forEach(listener -> listener.accept(sighting));
      note(sighting);
    }
  }

  private void note(Sighting sighting) {
    synchronized (sightings) {
      if (sightings.size() == MemberStatus.MAX_SIGHTINGS) {
        sightings.remove();
      }
      sightings.add(sighting);
    }
  }

  /** Milliseconds since 1970, and parts of them. */
  private static double wallMs() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1e3 + now.getNano() / 1e6;
  }
}
