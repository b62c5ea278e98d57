package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Detects a store that has returned in an older state, as after a failover to an asynchronous
 * standby. Such a store lacks its newest writes, so it is enough to check the last acknowledged
 * event of each topic. Ordered topics are synced together, and share one such event under {@link
 * Envelope#GROUP}.
 */
final class RollbackDetector {
  private final Map<String, Event> newest = new TreeMap<>();

  /** An event of a publisher's stream. If it is ordered, the number is its offset. */
  private record Event(StreamId stream, long number, boolean isOrdered) {
    boolean isIn(EventStore store) {
      TopicStore topic = store.topic(stream.topic());
      if (!isOrdered) {
        return topic.held(stream).contains(number);
      }
      long lane = LogStream.laneOf(stream);
      for (StreamId id : topic.streams()) {
        LogStream log = LogStream.of(id);
        if (log != null
            && log.lane() == lane
            && number > log.base()
            && topic.held(id).contains(number - log.base())) {
          return true;
        }
      }
      return false;
    }
  }

  void onAcknowledged(StreamId stream, long number) {
    newest.put(stream.topic(), new Event(stream, number, false));
  }

  /** Records an event of an ordered topic. One from before a conversion has the offset 0. */
  void onOrdered(StreamId publisher, long offset) {
    if (offset > 0) {
      newest.put(Envelope.GROUP, new Event(publisher, offset, true));
    }
  }

  /** Forgets the events of a topic that may have been deleted or converted. */
  void forget(String topic) {
    newest.values().removeIf(event -> event.stream.topic().equals(topic));
  }

  /** Forgets the event of a topic if the store has deleted it. It needs no I/O. */
  void forgetDeleted(String topic, EventStore store) {
    try {
      newest.computeIfPresent(topic, (same, event) -> event.isIn(store) ? event : null);
    } catch (StoreException.Failed e) {
      // The event is looked up in the reopened store.
    }
  }

  /** Returns the topics whose last acknowledged event a reopened store lacks. */
  List<String> topicsRolledBackIn(EventStore store) {
    return newest.values().stream()
        .filter(event -> !event.isIn(store))
        .map(event -> event.stream.topic())
        .toList();
  }
}
