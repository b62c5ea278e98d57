package io.kaiku.gossipsub.actor;

import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Caches the {@link TopicState} of the topics that are joined or watched, and notifies their
 * observers. It outlives the router. Thread-safe.
 */
final class TopicWatchers {
  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  private final Executor executor;
  private final Map<String, TopicState> states = new HashMap<>();
  private final Map<String, List<Watcher>> watchers = new ConcurrentHashMap<>();

  private final Set<Runnable> cancellations = ConcurrentHashMap.newKeySet();
  private boolean stopped;

  TopicWatchers(Executor executor) {
    this.executor = executor;
  }

  /** Returns the state of a topic, or null if it is neither joined nor watched. */
  synchronized @Nullable TopicState get(String topic) {
    return states.get(topic);
  }

  /** Returns a live view of the watched topics. */
  Set<String> watchedTopics() {
    return watchers.keySet();
  }

  /** Adds an observer and sends it the cached state, or {@code current} if there is none. */
  synchronized Registration watch(TopicState current, Consumer<TopicState> observer) {
    String topic = current.topic();
    var watcher = new Watcher(observer);
    watchers.computeIfAbsent(topic, unused -> new ArrayList<>(1)).add(watcher);
    watcher.offer(states.computeIfAbsent(topic, unused -> current));
    return () -> unwatch(topic, watcher);
  }

  /** Watches a topic until its state meets a condition, or the returned future fails. */
  synchronized CompletableFuture<TopicState> await(
      TopicState current, Predicate<TopicState> condition) {
    var wait = new CompletableFuture<TopicState>();
    Runnable cancel =
        () -> wait.completeExceptionally(new CancellationException("the peer has stopped"));
    if (stopped) {
      cancel.run();
      return wait;
    }
    cancellations.add(cancel);
    Registration watching =
        watch(
            current,
            state -> {
              if (condition.test(state)) {
                wait.complete(state);
              }
            });
    var unused =
        wait.whenComplete(
            (state, failure) -> {
              cancellations.remove(cancel);
              watching.close();
            });
    return wait;
  }

  /** Cancels the current and all later calls of {@link #await}, because the peer is stopping. */
  synchronized void cancelWaits() {
    stopped = true;
    cancellations.forEach(executor::execute);
  }

  synchronized void update(TopicState state) {
    String topic = state.topic();
    List<Watcher> observers = watchers.getOrDefault(topic, List.of());
    if (!state.joined() && observers.isEmpty()) {
      states.remove(topic);
    } else if (!state.equals(states.put(topic, state))) {
      observers.forEach(watcher -> watcher.offer(state));
    }
  }

  /** Reports every topic as left and without peers, because the router has stopped. */
  synchronized void reset() {
    List.copyOf(states.keySet()).forEach(topic -> update(TopicState.empty(topic)));
  }

  private synchronized void unwatch(String topic, Watcher watcher) {
    List<Watcher> observers = watchers.get(topic);
    if (observers != null && observers.remove(watcher) && observers.isEmpty()) {
      watchers.remove(topic);
      states.computeIfPresent(topic, (same, state) -> state.joined() ? state : null);
    }
  }

  /**
   * Calls one observer with one state at a time, skipping states that have been superseded. Each
   * call is a new executor task, so no thread state passes from one call to the next.
   */
  private final class Watcher {
    private final Consumer<TopicState> observer;
    private final AtomicReference<@Nullable TopicState> latest = new AtomicReference<>();
    private final DrainLoop loop = new DrainLoop(this::notifyObserver);

    Watcher(Consumer<TopicState> observer) {
      this.observer = observer;
    }

    void offer(TopicState state) {
      latest.set(state);
      loop.signalYielding(executor);
    }

    private void notifyObserver() {
      TopicState state = latest.getAndSet(null);
      if (state == null) {
        return;
      }
      try {
        observer.accept(state);
      } catch (RuntimeException | Error e) {
        LOG.atWarn()
            .addKeyValue("topic", state.topic())
            .setCause(e)
            .log("an observer of the topic {} failed", state.topic());
      }
    }
  }
}
