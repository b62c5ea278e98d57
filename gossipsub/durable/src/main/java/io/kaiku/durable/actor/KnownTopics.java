package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.TopicEntry;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * The topics in catalogues that this peer has heard of. Keepers do not announce them, so a peer
 * learns of them only by keeping, using or listing them. Thread-safe.
 */
public final class KnownTopics {
  private static final int MAX_NAMES = 65_536;
  private static final long REFRESH_MS = 15_000;
  private static final long FIRST_LIST_TIMEOUT_MS = 2_000;

  private final DurableModule module;
  private final Set<String> names = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Boolean> listed = new CompletableFuture<>();
  private final AtomicLong dueMs = new AtomicLong(Long.MIN_VALUE);

  KnownTopics(DurableModule module) {
    this.module = module;
  }

  public boolean contains(String topic) {
    return names.contains(topic) || module.mirror.manifestOf(topic).isPresent();
  }

  /**
   * Lists the catalogues, unless that has been done recently.
   *
   * @return a stage that never fails, and waits only for the first list
   */
  public CompletionStage<?> refresh() {
    if (!module.finder.knowsCatalogue()) {
      return CompletableFuture.completedFuture(false);
    }
    long due = dueMs.get();
    if (KeeperActor.monotonicMs() >= due && dueMs.compareAndSet(due, Long.MAX_VALUE)) {
      var unusedTimeout =
          listed.completeOnTimeout(false, FIRST_LIST_TIMEOUT_MS, TimeUnit.MILLISECONDS);
      var unused =
          module
              .catalogue()
              .list()
              .whenComplete(
                  (topics, failure) -> {
                    dueMs.set(KeeperActor.monotonicMs() + REFRESH_MS);
                    listed.complete(failure == null);
                  });
    }
    return listed;
  }

  void add(String topic) {
    if (names.size() < MAX_NAMES
        && !DeadLetterRecord.isDeadLetters(topic)
        && module.finder.knowsCatalogue()) {
      names.add(topic);
    }
  }

  void remove(String topic) {
    names.remove(topic);
  }

  void replace(List<TopicEntry> topics) {
    Set<String> current = topics.stream().map(TopicEntry::name).collect(Collectors.toSet());
    names.retainAll(current);
    names.addAll(current);
  }
}
