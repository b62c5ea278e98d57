package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Drops copies of the last delivered messages on the thread of their connection, before they cost a
 * mailbox. What it lets through has its id computed already, and the router knows the older ones.
 * Thread-safe.
 */
final class DuplicateFilter {
  private static final int PLACES = 1_024;

  private final Consumer<String> dropped;
  private final Map<String, MessageIdFunction> topics = new ConcurrentHashMap<>();

  /** Made for the first message of a heartbeat, so it never remembers longer than the router. */
  private volatile @Nullable AtomicReferenceArray<@Nullable Known> recent;

  private record Known(String topic, Bytes id) {}

  /** {@code dropped} hears the topic of each copy. */
  DuplicateFilter(Consumer<String> dropped) {
    this.dropped = dropped;
  }

  /** Not where copies count for scores, nor where users compute ids: they may block. */
  void sift(String topic, TopicConfig rules, boolean copiesCount) {
    MessageIdFunction ids = rules.messageId();
    if (!copiesCount
        && (ids.equals(MessageIdFunction.ORIGIN) || ids.equals(MessageIdFunction.CONTENT))) {
      topics.put(topic, ids);
    } else {
      leave(topic);
    }
  }

  void leave(String topic) {
    topics.remove(topic);
  }

  /** Called by the router. */
  void delivered(String topic, Bytes id) {
    var places = recent;
    if (places == null) {
      places = new AtomicReferenceArray<>(PLACES);
      recent = places;
    }
    places.setRelease(id.hashCode() & (PLACES - 1), new Known(topic, id));
  }

  void heartbeat() {
    recent = null;
  }

  boolean holdsBack(GossipMessage message) {
    MessageIdFunction ids = topics.get(message.topic());
    var places = recent;
    if (ids == null || places == null) {
      return false;
    }
    Bytes id = message.id(ids);
    boolean known =
        new Known(message.topic(), id).equals(places.getAcquire(id.hashCode() & (PLACES - 1)));
    if (known) {
      dropped.accept(message.topic());
    }
    return known;
  }
}
