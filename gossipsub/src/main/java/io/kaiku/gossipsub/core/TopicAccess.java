package io.kaiku.gossipsub.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Who takes part in a topic, as one peer sees it: each keeps its own doors, and all of a topic
 * should have the same lists.
 *
 * @param publishers whose messages are taken; null: everybody's
 * @param subscribers who is sent messages, and is told that we subscribe; null: everybody
 */
public record TopicAccess(@Nullable Set<PeerId> publishers, @Nullable Set<PeerId> subscribers) {
  /** Everybody takes part. */
  public static final TopicAccess OPEN = new TopicAccess(null, null);

  /** Refuses lists that name nobody. */
  public TopicAccess {
    publishers = copy("publishers", publishers);
    subscribers = copy("subscribers", subscribers);
  }

  /** The same with other publishers. */
  public TopicAccess withPublishers(Set<PeerId> all) {
    return new TopicAccess(all, subscribers);
  }

  /** The same with other subscribers. */
  public TopicAccess withSubscribers(Set<PeerId> all) {
    return new TopicAccess(publishers, all);
  }

  boolean mayPublish(@Nullable Bytes author) {
    if (publishers == null) {
      return true;
    }
    try {
      return author != null && publishers.contains(PeerId.fromBytes(author));
    } catch (MalformedException nobody) {
      return false;
    }
  }

  boolean maySubscribe(PeerId peer) {
    return subscribers == null || subscribers.contains(peer);
  }

  /** Whether a peer is told that we subscribe: who publishes must know it, too. */
  boolean isMember(PeerId peer) {
    return maySubscribe(peer) || (publishers != null && publishers.contains(peer));
  }

  private static @Nullable Set<PeerId> copy(String which, @Nullable Set<PeerId> peers) {
    if (peers == null) {
      return null;
    }
    if (peers.isEmpty()) {
      throw new IllegalArgumentException("the " + which + " of a topic name nobody: name one");
    }
    return Collections.unmodifiableSet(new LinkedHashSet<>(peers));
  }
}
