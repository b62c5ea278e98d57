package io.kaiku.nats.server;

import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Subjects;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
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

  private final Gateway gateway;
  private final Consumers consumers;
  private final Map<Consumers.Key, Target> targets = new HashMap<>();
  private final Map<String, Set<Consumers.Key>> bySubject = new HashMap<>();
  private final Set<Consumers.Key> starting = new HashSet<>();

  private record Target(String stream, ConsumerConfig config) {}

  Pushes(Gateway gateway, Consumers consumers) {
    this.gateway = gateway;
    this.consumers = consumers;
  }

  /** Takes note of the present configuration of a consumer. */
  void put(Consumers.Key key, String stream, ConsumerConfig config) {
    forget(key);
    if (config.isPush()) {
      targets.put(key, new Target(stream, config));
      bySubject.computeIfAbsent(config.deliverSubject(), same -> new HashSet<>()).add(key);
      bind(key);
    } else {
      remove(key);
    }
  }

  void remove(Consumers.Key key) {
    forget(key);
    consumers.copies.setSubscribers(key, List.of());
  }

  private void forget(Consumers.Key key) {
    Target target = targets.remove(key);
    if (target != null) {
      bySubject.computeIfPresent(
          target.config.deliverSubject(),
          (same, keys) -> keys.remove(key) && keys.isEmpty() ? null : keys);
    }
  }

  void removeIf(Predicate<Consumers.Key> isDeleted) {
    targets.keySet().stream().filter(isDeleted).toList().forEach(this::remove);
  }

  /** Binds the consumers that push to a new subscription, and returns whether there are any. */
  boolean onSubscribed(String pattern) {
    List<Consumers.Key> keys =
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
  List<Subscriber> subscribersOf(Consumers.Key key) {
    Target target = targets.get(key);
    if (target == null) {
      return List.of();
    }
    String group = target.config.deliverGroup();
    List<Subscriber> subscribers = gateway.subscribers.matching(target.config.deliverSubject());
    subscribers.removeIf(
        one ->
            one.isLeaving
                || !(group.isEmpty() || group.equals(one.interest.queue()))
                || !(key.service() == null || key.service().equals(one.client.service()))
                || !gateway.access.allows(one.client.service(), key.permission()));
    return subscribers;
  }

  void bind(Consumers.Key key) {
    Target target = targets.get(key);
    if (target == null || !consumers.mayDeliver()) {
      return;
    }
    List<Subscriber> subscribers = subscribersOf(key);
    if (target.config.isStored()) {
      consumers.copies.setSubscribers(
          key, subscribers.stream().filter(one -> !one.isQueued()).toList());
    }
    JetStreamConsumer running = consumers.running(key);
    if (running != null) {
      running.bind(subscribers);
    } else if (!subscribers.isEmpty() && starting.add(key)) {
      gateway.after(
          consumers.startInBackground(key, target.stream),
          (started, failure) -> onStarted(key, failure));
    }
  }

  private void onStarted(Consumers.Key key, @Nullable Throwable failure) {
    if (failure == null) {
      starting.remove(key);
      bind(key);
    } else if (ApiError.of(failure).isNotFound()) {
      starting.remove(key);
      remove(key);
    } else {
      gateway.report(
          "push.delayed",
          1,
          () -> "the consumer " + key.name() + " must wait: " + Causes.describe(failure));
      gateway.schedule(RETRY_MS, () -> starting.remove(key));
    }
  }
}
