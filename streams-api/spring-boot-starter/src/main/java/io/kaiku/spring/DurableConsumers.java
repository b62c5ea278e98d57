package io.kaiku.spring;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.EventLog;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * The consumers of the durable listeners, by {@code topic/subscription}. One thread at a time
 * starts and stops them, and any may read their states.
 */
final class DurableConsumers {
  private final Map<String, Entry> entries = new ConcurrentHashMap<>();

  enum State {
    /** The keepers have not yet confirmed that the subscription exists. */
    STARTING,
    RUNNING,
    /** The consumer has stopped, for example because its subscription was deleted. */
    ENDED
  }

  private record Entry(
      EventLog<?> log,
      DurableConsumer consumer,
      CompletableFuture<?> ready,
      CompletableFuture<?> ended) {
    State state() {
      if (ended.isDone()) {
        return State.ENDED;
      }
      return ready.isDone() && !ready.isCompletedExceptionally() ? State.RUNNING : State.STARTING;
    }
  }

  /**
   * Starts a consumer, unless its subscription has one. Two methods would divide the keys between
   * them, so that each would miss events.
   */
  void start(EventLog<?> log, String subscription, Supplier<DurableConsumer> starter) {
    String name = nameOf(log, subscription);
    if (entries.containsKey(name)) {
      throw new KaikuException.Misconfigured(
          "subscription",
          "another method already consumes " + name,
          "give each method a subscription of its own, or handle all events in one");
    }
    DurableConsumer consumer = starter.get();
    entries.put(
        name,
        new Entry(
            log,
            consumer,
            consumer.ready().toCompletableFuture(),
            consumer.ended().toCompletableFuture()));
  }

  /** Stops all consumers, and blocks until they have stored their positions. */
  void stop() {
    List<CompletableFuture<?>> stopping =
        entries.values().stream()
            .<CompletableFuture<?>>map(entry -> entry.consumer.stop().toCompletableFuture())
            .toList();
    entries.clear();
    stopping.forEach(CompletableFuture::join);
  }

  static String nameOf(EventLog<?> log, String subscription) {
    return log.name() + "/" + subscription;
  }

  boolean isRunning(String name) {
    Entry entry = entries.get(name);
    return entry != null && entry.state() == State.RUNNING;
  }

  /** Returns each topic that has a running consumer, once. */
  Collection<EventLog<?>> runningLogs() {
    Map<String, EventLog<?>> logs = new TreeMap<>();
    entries.values().stream()
        .filter(entry -> entry.state() == State.RUNNING)
        .forEach(entry -> logs.put(entry.log.name(), entry.log));
    return logs.values();
  }

  Map<String, State> states() {
    Map<String, State> states = new TreeMap<>();
    entries.forEach((name, entry) -> states.put(name, entry.state()));
    return states;
  }
}
