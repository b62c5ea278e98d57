package io.kaiku.app.admin;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicCatalogue;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The ordered topics of the network, for the status routes. Listing them needs each group's leader,
 * but a status is needed most while there is none, so the last list stays in use. Thread-safe.
 */
final class CatalogueCache {
  private static final long MAX_AGE_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long WAIT_MS = 2_000;
  private static final int MAX_LOOKUPS = 64;

  private final Map<String, CompletableFuture<Boolean>> lookups = new HashMap<>();
  private final EventBus bus;
  private final TopicCatalogue catalogue;
  private final KeeperGroups groups;
  private volatile Map<String, TopicDefinition> topics = Map.of();
  private volatile boolean isCurrent = true;
  private @Nullable CompletableFuture<?> loading;
  private long requestedNanos;

  CatalogueCache(EventBus bus) {
    this.bus = bus;
    this.catalogue = bus.catalogue();
    this.groups = new KeeperGroups(bus.peer());
  }

  Map<String, TopicDefinition> topics() {
    return topics;
  }

  /**
   * Returns the topics of the last list, and those that this node knows otherwise. A list fails as
   * a whole, although only Kafka or one group may be unavailable.
   */
  Stream<String> names() {
    return Stream.concat(topics.keySet().stream(), groups.knownTopics().stream());
  }

  /** Returns whether the latest request for the list has succeeded. */
  boolean isCurrent() {
    return isCurrent;
  }

  /**
   * Completes when the list is recent, or the keepers have had some time to send it. It never
   * fails.
   */
  synchronized CompletionStage<?> refresh() {
    if (!groups.isAnyKnown() && !groups.hasKafkaTopics()) {
      return CompletableFuture.completedStage(null);
    }
    long nowNanos = System.nanoTime();
    if (loading == null || nowNanos - requestedNanos > MAX_AGE_NANOS) {
      requestedNanos = nowNanos;
      loading =
          catalogue
              .list()
              .thenAccept(list -> onLoaded(list, nowNanos))
              .toCompletableFuture()
              .copy()
              .orTimeout(WAIT_MS, TimeUnit.MILLISECONDS)
              .handle((done, failure) -> isCurrent = failure == null);
    }
    return loading;
  }

  private synchronized void onLoaded(List<TopicDefinition> list, long startNanos) {
    if (startNanos == requestedNanos) {
      isCurrent = true;
      topics =
          list.stream()
              .collect(
                  Collectors.toUnmodifiableMap(
                      TopicDefinition::name, topic -> topic, (first, second) -> first));
    }
  }

  /**
   * Returns whether a topic is durable. Keepers do not announce each ordered topic, so it asks them
   * about a new name.
   */
  CompletionStage<Boolean> isDurable(String name) {
    boolean isKnown = bus.isDurable(name);
    return isKnown || !groups.mayHaveUnannouncedTopics()
        ? CompletableFuture.completedStage(isKnown)
        : lookUp(name);
  }

  private synchronized CompletionStage<Boolean> lookUp(String name) {
    lookups.values().removeIf(CompletableFuture::isDone);
    if (lookups.size() >= MAX_LOOKUPS && !lookups.containsKey(name)) {
      return CompletableFuture.failedStage(
          new DurableException(
              MAX_LOOKUPS + " topics are already being looked up", "try again later"));
    }
    return lookups.computeIfAbsent(
        name,
        key ->
            catalogue
                .find(key)
                .thenApply(Optional::isPresent)
                .exceptionallyCompose(
                    failure ->
                        ErrorReporter.unwrap(failure) instanceof DurableException.Refused
                            ? CompletableFuture.completedStage(bus.isDurable(key))
                            : CompletableFuture.failedStage(failure))
                .toCompletableFuture());
  }

  /** Returns whether the latest list or this node's settings have a topic. */
  boolean listsOrConfigures(String name) {
    return topics().containsKey(name) || groups.isConfigured(name);
  }

  synchronized void invalidate() {
    loading = null;
  }
}
