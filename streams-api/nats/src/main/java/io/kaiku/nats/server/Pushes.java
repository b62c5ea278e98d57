package io.kaiku.nats.server;

import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Subjects;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Connects push consumers to the subscribers of their subjects. A client that reconnects only
 * subscribes again, so a consumer starts at any gateway where such a subscriber appears.
 */
final class Pushes {
  /** How long a consumer waits after a failed start. */
  private static final long RETRY_MS = 1_000;

  private final Context context;
  private final Subscribers subscribers;
  private final RunningConsumers running;
  private final PushCopies copies;

  /** Starts the consumer of a stream in the background. */
  private final BiFunction<ConsumerKey, String, CompletableFuture<?>> starter;

  private final Map<ConsumerKey, Target> targets = new HashMap<>();
  private final Map<String, Set<ConsumerKey>> bySubject = new HashMap<>();
  private final Set<ConsumerKey> starting = new HashSet<>();

  private record Target(String stream, ConsumerConfig config) {}

  Pushes(
      Context context,
      Subscribers subscribers,
      RunningConsumers running,
      PushCopies copies,
      BiFunction<ConsumerKey, String, CompletableFuture<?>> starter) {
    this.context = context;
    this.subscribers = subscribers;
    this.running = running;
    this.copies = copies;
    this.starter = starter;
  }

  /** Takes note of the present configuration of a consumer. */
  void put(ConsumerKey key, String stream, ConsumerConfig config) {
    forget(key);
    if (config.isPush()) {
      targets.put(key, new Target(stream, config));
      bySubject.computeIfAbsent(config.deliverSubject(), same -> new HashSet<>()).add(key);
      bind(key);
    } else {
      remove(key);
    }
  }

  void remove(ConsumerKey key) {
    forget(key);
    copies.setSubscribers(key, List.of());
  }

  private void forget(ConsumerKey key) {
    Target target = targets.remove(key);
    if (target != null) {
      bySubject.computeIfPresent(
          target.config.deliverSubject(),
          (same, keys) -> keys.remove(key) && keys.isEmpty() ? null : keys);
    }
  }

  void removeIf(Predicate<ConsumerKey> isDeleted) {
    targets.keySet().stream().filter(isDeleted).toList().forEach(this::remove);
  }

  /** Binds the consumers that push to a new subscription, and returns whether there are any. */
  boolean onSubscribed(String pattern) {
    List<ConsumerKey> keys =
        (Subjects.hasWildcard(pattern) ? bySubject.keySet().stream() : Stream.of(pattern))
            .filter(subject -> bySubject.containsKey(subject) && Subjects.matches(pattern, subject))
            .flatMap(subject -> Objects.requireNonNull(bySubject.get(subject)).stream())
            .toList();
    keys.forEach(this::bind);
    return !keys.isEmpty();
  }

  /**
   * Also binds those whose subscribers have gained a right, or have waited for another to leave.
   */
  void tick() {
    List.copyOf(targets.keySet()).forEach(this::bind);
  }

  /** Returns the subscribers that may receive the messages of a consumer. */
  List<Subscriber> subscribersOf(ConsumerKey key) {
    Target target = targets.get(key);
    if (target == null) {
      return List.of();
    }
    String group = target.config.deliverGroup();
    List<Subscriber> found = subscribers.matching(target.config.deliverSubject());
    found.removeIf(
        one ->
            one.isLeaving
                || !(group.isEmpty() || group.equals(one.interest.queue()))
                || !(key.service() == null || key.service().equals(one.client.service()))
                || !one.client.may(key.permission()));
    return found;
  }

  void bind(ConsumerKey key) {
    Target target = targets.get(key);
    if (target == null || !running.mayDeliver()) {
      return;
    }
    List<Subscriber> found = subscribersOf(key);
    if (target.config.isStored()) {
      copies.setSubscribers(key, found.stream().filter(one -> !one.isQueued()).toList());
    }
    JetStreamConsumer consumer = running.all.get(key);
    if (consumer != null) {
      consumer.bind(found);
    } else if (!found.isEmpty() && starting.add(key)) {
      context.after(
          starter.apply(key, target.stream), (started, failure) -> onStarted(key, failure));
    }
  }

  private void onStarted(ConsumerKey key, @Nullable Throwable failure) {
    if (failure == null) {
      starting.remove(key);
      bind(key);
    } else if (ApiError.of(failure).isNotFound()) {
      starting.remove(key);
      remove(key);
    } else {
      context.report(
          "push.delayed",
          1,
          () -> "the consumer " + key.name() + " must wait: " + Causes.describe(failure));
      context.schedule(RETRY_MS, () -> starting.remove(key));
    }
  }
}
