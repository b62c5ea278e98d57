package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The access lists of one durable topic, as this peer sees them. A list that is null admits all
 * peers.
 *
 * @param livePublishers the authors of live events
 * @param subscribers the receivers of live events
 * @param publishers the authors of stored events
 * @param readers the receivers of stored events
 * @param catalogued the lists that a manager has given the topic, if this peer keeps it
 * @param stored the last lists that the topic had in code, if this peer keeps it
 */
record ResolvedAccess(
    @Nullable Set<PeerId> livePublishers,
    @Nullable Set<PeerId> subscribers,
    @Nullable Collection<PeerId> publishers,
    @Nullable Collection<PeerId> readers,
    @Nullable Collection<PeerId> managers,
    Manifest.Access catalogued,
    Manifest.Access stored) {

  /**
   * Takes each list from the first source that has it: {@code kaiku.durable}, which does not apply
   * to live events, {@code kaiku.streams.topics}, or the topic's rules in code.
   */
  static ResolvedAccess of(
      Manifest.Access durable,
      TopicAccess streams,
      TopicAccess rules,
      Manifest.Access catalogued,
      Manifest.Access stored) {
    Set<PeerId> livePublishers = first(streams.publishers(), rules.publishers());
    Set<PeerId> subscribers = first(streams.subscribers(), rules.subscribers());
    return new ResolvedAccess(
        livePublishers,
        subscribers,
        first(durable.publishers(), livePublishers),
        first(durable.readers(), subscribers),
        durable.managers(),
        catalogued,
        stored);
  }

  private static <L> @Nullable L first(@Nullable L list, @Nullable L fallback) {
    return list != null ? list : fallback;
  }

  TopicAccess live() {
    return new TopicAccess(livePublishers, subscribers);
  }

  boolean isRestricted() {
    return publishers != null || readers != null || managers != null;
  }

  /** Returns whether any list from the settings or the rules contains a peer. */
  boolean names(PeerId peer) {
    return Stream.of(publishers, readers, managers, livePublishers, subscribers)
        .anyMatch(list -> list != null && list.contains(peer));
  }

  /** Returns whether there is a list of publishers, and every such list contains a peer. */
  boolean listsPublisher(PeerId peer) {
    return (catalogued.publishers() == null || catalogued.publishers().contains(peer))
        && (publishers != null ? publishers.contains(peer) : catalogued.publishers() != null);
  }

  /**
   * Returns whether a keeper may forward the live events. It may not while it restricts the readers
   * but has no list of subscribers, because the events would reach every peer. Likewise, a
   * publisher list in the catalogue needs a corresponding list on this peer.
   */
  boolean mayForward(PeerId keeper) {
    if (catalogued.publishers() != null && publishers == null) {
      return false;
    }
    return subscribers != null
        ? subscribers.contains(keeper)
        : (readers == null && catalogued.readers() == null && stored.readers() == null);
  }

  /** Returns whether the store has a list that the settings and the rules lack. */
  boolean dependsOnStore() {
    return (stored.publishers() != null && publishers == null)
        || (stored.readers() != null && readers == null);
  }
}
