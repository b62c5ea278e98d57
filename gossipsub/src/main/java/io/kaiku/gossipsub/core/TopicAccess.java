package io.kaiku.gossipsub.core;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The allow-lists of a topic. Each peer enforces its own, so all peers of a topic should have the
 * same lists.
 *
 * @param publishers the authors whose messages are accepted; null for all
 * @param subscribers the peers that are sent messages and the local subscription; null for all
 */
public record TopicAccess(@Nullable Set<PeerId> publishers, @Nullable Set<PeerId> subscribers) {
  /** The access rules that allow every publisher and every subscriber. */
  public static final TopicAccess OPEN = new TopicAccess(null, null);

  /** The topic of the overlay monitor. */
  public static final String OVERLAY_TOPIC = "kaiku.overlay";

  /** Creates the rules with copies of the allow-lists, and rejects an empty allow-list. */
  public TopicAccess {
    publishers = copy("publishers", publishers);
    subscribers = copy("subscribers", subscribers);
  }

  /** Returns a copy with this publisher allow-list. */
  public TopicAccess withPublishers(Set<PeerId> peers) {
    return new TopicAccess(peers, subscribers);
  }

  /** Returns a copy with this subscriber allow-list. */
  public TopicAccess withSubscribers(Set<PeerId> peers) {
    return new TopicAccess(publishers, peers);
  }

  /** Returns these lists, with that of the fallback in place of each missing one. */
  public TopicAccess orElse(TopicAccess fallback) {
    return new TopicAccess(
        publishers != null ? publishers : fallback.publishers,
        subscribers != null ? subscribers : fallback.subscribers);
  }

  /** Returns the authorizer of a topic with these lists. All peers take part in the overlay. */
  public Authorizer authorizer(Authorizer signed, String topic) {
    return (signed.needsPolicy() && topic.equals(OVERLAY_TOPIC) ? Authorizer.LISTS_ONLY : signed)
        .under(
            LocalPolicy.OPEN.limit(Right.PUBLISH, publishers).limit(Right.SUBSCRIBE, subscribers));
  }

  /** Returns why these lists or the policy forbid a peer to publish, or null. */
  public @Nullable Denial checkPublisher(Authorizer signed, String topic, PeerId peer) {
    return authorizer(signed, topic).check(peer, new Permission(Right.PUBLISH, topic));
  }

  /** Returns why they forbid sending a peer the messages of the topic, or null. */
  public @Nullable Denial checkSubscriber(Authorizer signed, String topic, PeerId peer) {
    return authorizer(signed, topic).check(peer, new Permission(Right.SUBSCRIBE, topic));
  }

  /** Returns whether a peer can become a subscriber if the policy lets it. */
  boolean listsSubscriber(PeerId peer) {
    return subscribers == null || subscribers.contains(peer);
  }

  /**
   * Returns whether the local subscription may be announced to a peer. Allowed publishers qualify
   * too, because they must know the subscribers.
   */
  boolean isMember(PeerId peer) {
    return listsSubscriber(peer) || (publishers != null && publishers.contains(peer));
  }

  private static @Nullable Set<PeerId> copy(String role, @Nullable Set<PeerId> peers) {
    if (peers == null) {
      return null;
    }
    if (peers.isEmpty()) {
      throw new IllegalArgumentException(
          "the " + role + " of a topic must not be empty: list at least one peer");
    }
    return Collections.unmodifiableSet(new LinkedHashSet<>(peers));
  }
}
