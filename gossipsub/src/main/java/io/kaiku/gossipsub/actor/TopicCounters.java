package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Collectors;

/**
 * The message counts of each topic since the peer started, for metrics and the overlay monitor.
 * When the table is full, its less active half is evicted. Thread-safe.
 */
public final class TopicCounters {
  static final int MAX_TOPICS = 4_096;

  private final Map<String, Counts> topics = new ConcurrentHashMap<>();

  /** The live counts of one topic. */
  public static final class Counts {
    final LongAdder published = new LongAdder();
    final LongAdder succeeded = new LongAdder();
    final LongAdder received = new LongAdder();
    private final LongAdder delivered = new LongAdder();
    private final LongAdder missed = new LongAdder();
    private final AtomicLongArray ordering =
        new AtomicLongArray(OrderingEvent.Counter.values().length);

    /** Whether the topic had no subscriber allow-list at its last message. */
    volatile boolean isPublic;

    private boolean pinned;

    private Counts() {}

    /** Returns the number of local messages that the router has accepted. */
    public long published() {
      return published.sum();
    }

    /** Returns the number of publishes that have completed normally. */
    public long succeeded() {
      return succeeded.sum();
    }

    /** Returns the number of valid messages from remote peers. */
    public long received() {
      return received.sum();
    }

    /** Returns the sum of {@link #published} and {@link #received}. */
    public long events() {
      return published() + received();
    }

    /** Returns the number of messages passed to local subscribers, summed over subscribers. */
    public long delivered() {
      return delivered.sum();
    }

    /** Returns the number of messages that local subscribers lost, summed over subscribers. */
    public long missed() {
      return missed.sum();
    }

    /** Returns a count of the topic's event streams. */
    @SuppressWarnings("EnumOrdinal") // an index that is never stored
    public long ordering(OrderingEvent.Counter counter) {
      return ordering.get(counter.ordinal());
    }

    @SuppressWarnings("EnumOrdinal") // an index that is never stored
    void add(OrderingEvent.Counter counter, long count) {
      ordering.addAndGet(counter.ordinal(), count);
    }

    /** Records messages that a subscriber has taken from its buffer. */
    public void addDelivered(long count) {
      delivered.add(count);
    }

    /** Records messages that a subscriber has lost. */
    public void addMissed(long count) {
      missed.add(count);
    }
  }

  TopicCounters() {}

  /** Returns the topics that have had messages, except those with a subscriber allow-list. */
  public Set<String> publicTopics() {
    return topics.entrySet().stream()
        .filter(topic -> topic.getValue().isPublic)
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  /** Returns the counts of one of the {@link #publicTopics}, or zeros for any other topic. */
  public Counts peek(String topic) {
    Counts counts = topics.get(topic);
    return counts != null && counts.isPublic ? counts : new Counts();
  }

  /**
   * Returns the counts of a topic and exempts them from eviction. Callers must pin only a few
   * topics, because the table cannot shrink below them.
   */
  public synchronized Counts pin(String topic) {
    Counts counts = of(topic);
    counts.pinned = true;
    return counts;
  }

  Counts of(String topic) {
    Counts counts = topics.get(topic);
    return counts != null ? counts : add(topic);
  }

  private synchronized Counts add(String topic) {
    if (topics.size() >= MAX_TOPICS) {
      topics.entrySet().stream()
          .filter(entry -> !entry.getValue().pinned)
          .map(entry -> Map.entry(entry.getKey(), entry.getValue().events()))
          .sorted(Map.Entry.comparingByValue())
          .limit(MAX_TOPICS / 2)
          .forEach(quiet -> topics.remove(quiet.getKey()));
    }
    return topics.computeIfAbsent(topic, unused -> new Counts());
  }
}
