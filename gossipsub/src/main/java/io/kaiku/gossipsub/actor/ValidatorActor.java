package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Tools;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.jspecify.annotations.Nullable;

/**
 * Runs the application's validator for one topic, with limited concurrency. The router has one such
 * child per validated topic. A call that outlasts the router's timeout no longer counts against the
 * concurrency limit. The router's validation queue bounds the messages that wait here.
 */
final class ValidatorActor extends AbstractMatchingBehavior<ValidatorActor.Request> {
  /** The router's validation timeout. */
  static final long TIMEOUT_MS = 30_000;

  /** A message to the actor. */
  sealed interface Request {}

  /**
   * Requests the validation of a message.
   *
   * @param onResult receives the result, in this actor
   */
  record ValidateMessage(
      Validate message, PubSub.TopicValidator validator, Consumer<ValidationResult> onResult)
      implements Request {}

  /** Stops the actor once it is idle, because the topic no longer has a validator. */
  record Retire() implements Request {}

  private record Completed(
      long number, @Nullable ValidationResult result, @Nullable Throwable failure)
      implements Request {}

  /** Discards the validations that have timed out. */
  private record CheckTimeouts() implements Request {}

  private record Task(ValidateMessage validation, long queuedMs) {}

  private final TimerScheduler<Request> timers;
  private final int maxConcurrent;
  private final Tools tools;
  private final Executor executor;
  private final Deque<Task> waiting = new ArrayDeque<>();
  private final Map<Long, Task> running = new LinkedHashMap<>();
  private final LogThrottle logThrottle = new LogThrottle();
  private long lastNumber;
  private boolean retired;

  /**
   * Returns the behavior of the actor.
   *
   * @param executor runs the calls of the validator
   */
  static Behavior<Request> create(int maxConcurrent, Tools tools, Executor executor) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> new ValidatorActor(actor, timers, maxConcurrent, tools, executor)));
  }

  private ValidatorActor(
      ActorContext<Request> actor,
      TimerScheduler<Request> timers,
      int maxConcurrent,
      Tools tools,
      Executor executor) {
    super(actor);
    this.timers = timers;
    this.maxConcurrent = maxConcurrent;
    this.tools = tools;
    this.executor = executor;
  }

  @Override
  public Behavior<Request> onMessage(Request request) {
    switch (request) {
      case Retire() -> {
        if (running.isEmpty() && waiting.isEmpty() && retired) {
          return Behaviors.stopped();
        }
        retired = true;
        timers.startSingleTimer(Retire.class, request, Duration.ofMillis(TIMEOUT_MS));
      }
      case ValidateMessage validation -> waiting.add(new Task(validation, tools.clock().nowMs()));
      case Completed(long number, var result, var failure) -> onCompleted(number, result, failure);
      case CheckTimeouts() -> {
        removeOverdue(running.values().iterator());
        removeOverdue(waiting.iterator());
      }
    }
    while (running.size() < maxConcurrent && !waiting.isEmpty()) {
      start(waiting.remove());
    }
    if (!running.isEmpty() && !timers.isTimerActive(CheckTimeouts.class)) {
      long oldestMs = running.values().iterator().next().queuedMs();
      long dueMs = Math.max(1, oldestMs + TIMEOUT_MS - tools.clock().nowMs());
      timers.startSingleTimer(CheckTimeouts.class, new CheckTimeouts(), Duration.ofMillis(dueMs));
    }
    return this;
  }

  private void start(Task next) {
    long number = ++lastNumber;
    running.put(number, next);
    ActorRef<Request> self = getContext().getSelf();
    ValidateMessage validation = next.validation();
    executor.execute(
        () -> {
          try {
            var unused =
                validation
                    .validator()
                    .validate(validation.message())
                    .whenComplete(
                        (result, failure) -> self.tell(new Completed(number, result, failure)));
          } catch (RuntimeException | Error thrown) {
            self.tell(new Completed(number, null, thrown));
          }
        });
  }

  private void onCompleted(
      long number, @Nullable ValidationResult result, @Nullable Throwable failure) {
    Task task = running.remove(number);
    if (task == null) {
      return;
    }
    if (result == null) {
      tools.counters().count("validator.failed");
      long count = logThrottle.record(1, tools.clock().nowMs());
      if (count > 0) {
        getContext()
            .getLog()
            .warn(
                "the validator of {} failed for {} messages, which are ignored; the last failure"
                    + " follows",
                task.validation().message().message().topic(),
                count,
                failure);
      }
    }
    task.validation().onResult().accept(result == null ? ValidationResult.IGNORE : result);
  }

  private void removeOverdue(Iterator<Task> oldestFirst) {
    long cutoffMs = tools.clock().nowMs() - TIMEOUT_MS;
    while (oldestFirst.hasNext() && oldestFirst.next().queuedMs() - cutoffMs <= 0) {
      oldestFirst.remove();
      tools.counters().count("validator.late");
    }
  }
}
