package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Detects a store that has returned in an older state, as after a failover to an asynchronous
 * standby. Such a store lacks its newest writes, and all topics are synced together, so it is
 * enough to check the last acknowledged event.
 */
final class RollbackDetector {
  private @Nullable Event newest;

  private record Event(StreamId publisher, long offset) {
    boolean isIn(EventStore store) {
      TopicStore topic = store.topic(publisher.topic());
      long lane = LogStream.laneOf(publisher);
      for (StreamId id : topic.streams()) {
        LogStream log = LogStream.of(id);
        if (log != null
            && log.lane() == lane
            && offset > log.base()
            && topic.held(id).contains(offset - log.base())) {
          return true;
        }
      }
      return false;
    }
  }

  /** Records an event. One from before a conversion has the offset 0. */
  void onAcknowledged(StreamId publisher, long offset) {
    if (offset > 0) {
      newest = new Event(publisher, offset);
    }
  }

  /** Forgets the event of a topic that may have been deleted. */
  void forget(String topic) {
    if (newest != null && newest.publisher.topic().equals(topic)) {
      newest = null;
    }
  }

  /** Forgets the event if the store has deleted it. It needs no I/O. */
  void forgetDeleted(EventStore store) {
    try {
      newest = newest != null && newest.isIn(store) ? newest : null;
    } catch (StoreException.Failed e) {
      // The event is looked up in the reopened store.
    }
  }

  /** Returns the topic of the last acknowledged event if a reopened store lacks that event. */
  Optional<String> topicRolledBackIn(EventStore store) {
    return Optional.ofNullable(newest)
        .filter(event -> !event.isIn(store))
        .map(event -> event.publisher.topic());
  }
}
