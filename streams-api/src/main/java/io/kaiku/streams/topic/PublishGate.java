package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.gossipsub.actor.PublishWindow;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.IsolatedFuture;
import io.kaiku.streams.internal.flow.ObservedFuture;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds the events of a topic until it is known whether the topic is durable, and then publishes
 * them in their order. The limits of {@code kaiku.gossipsub.publish} bound the held events.
 * Thread-safe. It is internal, and is in this package only to reach the internals of {@link Topic}.
 */
public final class PublishGate {
  /** How long an event waits for the peer to reach its network. */
  private static final long HOLD_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Durability durability;
  private final PublishWindow window;
  private final Map<String, Backlog> backlogs = new ConcurrentHashMap<>();

  /** Publishes one event. */
  @FunctionalInterface
  public interface Sender<R> {

    /**
     * Stores the event, or sends it to the live subscribers.
     *
     * @param blocking whether to block while too many events are in flight
     */
    CompletionStage<R> send(boolean isDurable, boolean blocking);
  }

  PublishGate(Durability durability, PubSub pubSub) {
    this.durability = durability;
    this.window =
        new PublishWindow(
            pubSub.settings().maxWaiting(),
            pubSub.settings().maxWaitingBytes(),
            ApiFutures::runCallback);
  }

  /** Returns whether an event may be published live without {@link #publish}. This is quick. */
  public static boolean isKnownLive(Topic topic) {
    return topic.isLiveOnly() || topic.liveRevision == topic.manager().gate().durability.revision();
  }

  /**
   * Returns whether an event of a topic would be stored. The future is usually complete already,
   * and its callbacks must not block.
   */
  public static CompletableFuture<Boolean> isDurable(Topic topic) {
    PublishGate gate = topic.manager().gate();
    if (isKnownLive(topic)) {
      return CompletableFuture.completedFuture(false);
    }
    return topic.durableRevision == gate.durability.revision()
        ? CompletableFuture.completedFuture(true)
        : gate.decide(topic, System.nanoTime() + HOLD_NANOS);
  }

  /** Returns whether events of a topic are held, which a later event must not overtake. */
  public static boolean isHolding(Topic topic) {
    return topic.manager().gate().backlogs.containsKey(topic.name());
  }

  /** Publishes an event of a size, after the earlier events of its topic. */
  public static <R> CompletionStage<R> publish(
      Topic topic, int size, boolean blocking, Sender<R> sender) {
    PublishGate gate = topic.manager().gate();
    if (!isHolding(topic)) {
      CompletableFuture<Boolean> decision = isDurable(topic);
      if (decision.state() == CompletableFuture.State.SUCCESS) {
        return sender.send(decision.resultNow(), blocking);
      }
    }
    return gate.hold(new Held<>(topic, size, sender), blocking);
  }

  /** Asks for a decision, and caches one that is known at once unless events are held. */
  private CompletableFuture<Boolean> decide(Topic topic, long deadlineNanos) {
    long revision = durability.revision();
    CompletableFuture<Boolean> decision = durability.isDurable(topic.name(), deadlineNanos);
    if (decision.state() == CompletableFuture.State.SUCCESS
        && !backlogs.containsKey(topic.name())) {
      if (decision.resultNow()) {
        topic.durableRevision = revision;
      } else {
        topic.liveRevision = revision;
      }
    }
    return decision;
  }

  private <R> CompletionStage<R> hold(Held<R> event, boolean blocking) {
    Topic topic = event.topic;
    long maxBlockMs = blocking ? topic.manager().maxBlockMs() : PublishWindow.NEVER_BLOCK;
    PublishException refusal = window.acquire(topic.name(), event.size, maxBlockMs);
    if (refusal != null) {
      event.fail(
          refusal instanceof PublishException.Stopping
              ? durability.whyUndecided(topic.name())
              : Topic.publishFailure(topic.name(), refusal),
          topic::complain);
      return event;
    }
    event.deadlineNanos = System.nanoTime() + HOLD_NANOS;
    boolean isHeld = false;
    while (!isHeld) {
      isHeld = backlogs.computeIfAbsent(topic.name(), Backlog::new).add(event);
    }
    return event;
  }

  /** Returns a stage that completes when no event is held. */
  CompletionStage<Void> whenIdle() {
    return backlogs.isEmpty() ? CompletableFuture.completedFuture(null) : window.whenIdle();
  }

  /** Fails the held events and all that would be held later, because the peer is stopping. */
  void close() {
    window.close();
    backlogs.values().forEach(Backlog::abort);
  }

  private static final class Held<R> extends IsolatedFuture<R> {
    final Topic topic;
    final int size;
    final Sender<R> sender;
    long deadlineNanos;

    Held(Topic topic, int size, Sender<R> sender) {
      this.topic = topic;
      this.size = size;
      this.sender = sender;
    }

    void send(boolean isDurable) {
      try {
        CompletionStage<R> sent = sender.send(isDurable, false);
        if (sent instanceof ObservedFuture<R> result) {
          // A callback would count as a use, after which single events share no acknowledgements.
          result.forward(this::adopt);
        } else {
          var unused = sent.whenComplete(this::adopt);
        }
      } catch (RuntimeException e) {
        reject(e, topic::complain);
      }
    }

    private void adopt(@Nullable R result, @Nullable Throwable failure) {
      if (failure == null) {
        succeed(Objects.requireNonNull(result));
      } else {
        reject(failure, topic::complain);
      }
    }
  }

  /** The held events of one topic. They are sent under its lock, so no later one overtakes them. */
  private final class Backlog {
    private final String topic;
    private final Deque<Held<?>> events = new ArrayDeque<>();
    private boolean isRetired;

    Backlog(String topic) {
      this.topic = topic;
    }

    /** Returns false if the event has to go to a successor. */
    synchronized boolean add(Held<?> event) {
      if (isRetired) {
        return false;
      }
      events.add(event);
      if (events.size() == 1) {
        // Another thread may have cached a decision, with which later events would overtake this.
        durability.invalidate();
        awaitDecision();
      }
      return true;
    }

    private void awaitDecision() {
      var unused =
          durability
              .isDurable(topic, events.getFirst().deadlineNanos)
              .whenCompleteAsync(this::onDecision, ApiFutures::runCallback);
    }

    private synchronized void onDecision(@Nullable Boolean isDurable, @Nullable Throwable failure) {
      if (isRetired) {
        return;
      }
      if (failure == null) {
        while (!events.isEmpty()) {
          Held<?> event = events.remove();
          event.send(Boolean.TRUE.equals(isDurable));
          window.release(1, event.size);
        }
      } else {
        do {
          failFirst(failure);
        } while (!events.isEmpty() && System.nanoTime() - events.getFirst().deadlineNanos >= 0);
      }
      if (events.isEmpty()) {
        retire();
      } else {
        awaitDecision();
      }
    }

    /** The process may end at once, so an ignored failure is not left to be logged later. */
    synchronized void abort() {
      while (!events.isEmpty()) {
        Held<?> event = events.getFirst();
        KaikuException failure = durability.whyUndecided(topic);
        if (!event.isObserved()) {
          event.topic.complain(failure);
        }
        failFirst(failure);
      }
      retire();
    }

    private void failFirst(Throwable failure) {
      Held<?> event = events.remove();
      event.reject(failure, event.topic::complain);
      window.release(1, event.size);
    }

    private void retire() {
      isRetired = true;
      backlogs.remove(topic, this);
    }
  }
}
