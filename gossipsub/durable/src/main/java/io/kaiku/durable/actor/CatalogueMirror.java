package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Manifest;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A copy of the manifests of the keeper's ordered topics, which other threads can read. It omits
 * dead-letter topics. Only the keeper's actor updates it.
 */
final class CatalogueMirror {
  private final TopicLists lists;
  private final List<String> configured;
  private final Map<String, Manifest> manifests = new ConcurrentHashMap<>();
  private final AtomicLong revision = new AtomicLong();
  private volatile Consumer<String> observer = topic -> {};

  CatalogueMirror(TopicLists lists, List<String> configured) {
    this.lists = lists;
    this.configured = configured;
  }

  Optional<Manifest> manifestOf(String topic) {
    return Optional.ofNullable(manifests.get(topic));
  }

  Set<String> names() {
    return Collections.unmodifiableSet(manifests.keySet());
  }

  /** Returns a number that rises after each change. */
  long revision() {
    return revision.get();
  }

  /** Reports all present topics, and from then on each that is created, changed or deleted. */
  void observe(Consumer<String> changes) {
    observer = changes;
    manifests.keySet().forEach(changes);
  }

  void updateAll(KeeperPeer keeper) {
    Stream.concat(keeper.topics().stream(), manifests.keySet().stream())
        .distinct()
        .toList()
        .forEach(topic -> update(topic, keeper));
  }

  void update(String topic, KeeperPeer keeper) {
    if (DeadLetterRecord.isDeadLetters(topic)) {
      return;
    }
    if (!keeper.keeps(topic)) {
      manifests.remove(topic);
      if (!configured.contains(topic)) {
        lists.onDeleted(topic);
      }
    } else if (keeper.manifest(topic).isOrdered()) {
      lists.onCatalogued(topic, keeper.manifest(topic).access());
      manifests.put(topic, keeper.manifest(topic));
    }
    revision.incrementAndGet();
    observer.accept(topic);
  }
}
