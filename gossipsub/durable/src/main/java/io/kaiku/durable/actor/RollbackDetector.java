package io.kaiku.durable.actor;

import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Detects a store that has returned in an older state, as after a failover to an asynchronous
 * standby. Such a store lacks its newest writes, so one event of each topic is enough to tell.
 */
final class RollbackDetector {
  private final Map<String, Event> newest = new TreeMap<>();

  private record Event(StreamId stream, long number) {
    boolean isIn(EventStore store) {
      return store.topic(stream.topic()).held(stream).contains(number);
    }
  }

  void onAcknowledged(StreamId stream, long number) {
    newest.put(stream.topic(), new Event(stream, number));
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
