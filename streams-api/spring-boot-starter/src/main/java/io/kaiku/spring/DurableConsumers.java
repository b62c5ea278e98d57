package io.kaiku.spring;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.internal.spi.OwnerControl;
import io.kaiku.streams.topic.ConsumerHandle;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The consumers of the durable listeners, by {@code topic/subscription}. One thread at a time
 * starts and stops them, and any may read their states.
 */
final class DurableConsumers {
  private final Map<String, Entry> entries = new ConcurrentHashMap<>();

  /** The owners of the annotated methods, by their kind and name. */
  private final Map<String, Owned> owners = new ConcurrentHashMap<>();

  private record Owned(Owner owner, CompletableFuture<?> ended) {}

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

  /** Starts an owner, unless another method has its name, in which case only one would run. */
  void startOwner(String name, Supplier<Owner> starter) {
    if (owners.containsKey(name)) {
      throw new KaikuException.Misconfigured(
          "name", "another method is already the " + name, "give each method a name of its own");
    }
    Owner owner = starter.get();
    owners.put(name, new Owned(owner, owner.ended().toCompletableFuture()));
  }

  /** Stops all consumers, and blocks until they have stored their positions. */
  void stop() {
    List<CompletableFuture<?>> stopping =
        Stream.<ConsumerHandle>concat(
                entries.values().stream().map(Entry::consumer),
                owners.values().stream().map(Owned::owner))
            .<CompletableFuture<?>>map(handle -> handle.stop().toCompletableFuture())
            .toList();
    owners.clear();
    entries.clear();
    stopping.forEach(CompletableFuture::join);
  }

  /** Ends the owners whose work has not returned in time, and interrupts it. */
  void abortOwners() {
    owners.values().forEach(owned -> OwnerControl.abort(owned.owner));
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
    owners.forEach(
        (name, owned) -> states.put(name, owned.ended.isDone() ? State.ENDED : State.RUNNING));
    return states;
  }
}
