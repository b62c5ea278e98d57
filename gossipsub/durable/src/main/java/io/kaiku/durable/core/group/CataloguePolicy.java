package io.kaiku.durable.core.group;

import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a keeper's settings and its network say about requests to its catalogue. */
@FunctionalInterface
public interface CataloguePolicy {
  /** Returns whether a peer may make a request as a manager. */
  boolean mayManage(PeerId peer, CatalogueRequest request);

  /** Returns the right that the policy withholds for a refused request, or null if it has it. */
  default @Nullable Denial denialOf(PeerId peer, CatalogueRequest request) {
    return null;
  }

  /** Returns whether this keeper belongs in a group, even if its settings list no other keeper. */
  default boolean awaitsGroup() {
    return false;
  }

  /** Returns whether a peer that the settings do not list may add this keeper to a group. */
  default boolean mayRecruit(PeerId peer) {
    return false;
  }

  /** Returns a peer that announces a topic, or has recently done so, or null. */
  default @Nullable PeerId keeperOf(String topic) {
    return null;
  }

  /** Returns the peers of a data centre that announce that they may have an ordered topic. */
  default List<PeerId> keepersIn(String dataCentre, String topic) {
    return List.of();
  }

  /** Returns the right that a member lacks for the present topics, or null. */
  default @Nullable Denial denialOf(PeerId member) {
    return null;
  }

  /** Returns why a peer may not keep a topic, or with an empty name any topic, or null. */
  default @Nullable Denial denialOf(PeerId keeper, String topic) {
    return null;
  }

  /** Returns what a declaration should take for the properties that it does not state, or null. */
  default @Nullable TopicSpec defaultsOf(String topic) {
    return null;
  }
}
