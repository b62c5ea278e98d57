package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.TopicEntry;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The topics in catalogues that this peer has heard of. Keepers announce only a filter of them, so
 * a peer learns of them by keeping, using, finding or listing them. Thread-safe.
 */
public final class KnownTopics {
  private static final int MAX_NAMES = 65_536;
  private static final long REFRESH_MS = 15_000;

  /** Exceeds the three seconds for which a list request waits for an unresponsive keeper. */
  private static final long LIST_TIMEOUT_MS = 4_000;

  private final DurableModule module;
  private final Set<String> names = ConcurrentHashMap.newKeySet();
  private final AtomicReference<Listing> latest =
      new AtomicReference<>(new Listing(CompletableFuture.completedFuture(false), Long.MIN_VALUE));

  private volatile Runnable observer = () -> {};

  /** A request for the list, and the time at which the next one is due. */
  private record Listing(CompletableFuture<Boolean> done, long dueMs) {}

  KnownTopics(DurableModule module) {
    this.module = module;
  }

  /** Sets the observer of the names that are learned and forgotten. It must not block. */
  public void observe(Runnable changes) {
    observer = changes;
  }

  public boolean contains(String topic) {
    return names.contains(topic) || module.mirror.manifestOf(topic).isPresent();
  }

  /** Returns their names, possibly with repeats. */
  public Stream<String> names() {
    return Stream.concat(names.stream(), module.mirror.names().stream())
        .filter(topic -> !DeadLetterRecord.isDeadLetters(topic));
  }

  /**
   * Lists the catalogues, unless that has been done recently.
   *
   * @return a stage that never fails, and waits for a list that is under way
   */
  public CompletionStage<?> refresh() {
    if (!module.finder.knowsCatalogue()) {
      return CompletableFuture.completedFuture(false);
    }
    Listing last = Objects.requireNonNull(latest.get());
    if (KeeperActor.monotonicMs() >= last.dueMs) {
      var done = new CompletableFuture<Boolean>();
      if (latest.compareAndSet(last, new Listing(done, Long.MAX_VALUE))) {
        list(done.completeOnTimeout(false, LIST_TIMEOUT_MS, TimeUnit.MILLISECONDS));
      }
    }
    return Objects.requireNonNull(latest.get()).done;
  }

  private void list(CompletableFuture<Boolean> done) {
    var unused =
        module
            .catalogue()
            .list()
            .whenComplete(
                (topics, failure) -> {
                  latest.set(new Listing(done, KeeperActor.monotonicMs() + REFRESH_MS));
                  done.complete(failure == null);
                });
  }

  void add(String topic) {
    if (names.size() < MAX_NAMES
        && !DeadLetterRecord.isDeadLetters(topic)
        && module.finder.knowsCatalogue()
        && names.add(topic)) {
      observer.run();
    }
  }

  /** Forgets a topic that does not exist any more. */
  public void remove(String topic) {
    names.remove(topic);
    observer.run();
  }

  void replace(List<TopicEntry> topics) {
    Set<String> current = topics.stream().map(TopicEntry::name).collect(Collectors.toSet());
    names.retainAll(current);
    names.addAll(current);
    observer.run();
  }
}
