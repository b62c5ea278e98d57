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
 * Lets the validator of one topic judge its messages, so many at a time; one that takes longer than
 * the router waits loses its place. A child of the router for each topic that has a validator. What
 * waits is bounded by what the router lets wait.
 */
final class ValidatorActor extends AbstractMatchingBehavior<ValidatorActor.Request> {
  /** What a router waits for a verdict. */
  static final long TIMEOUT_MS = 30_000;

  /** What the judge is told. */
  sealed interface Request {}

  /**
   * Judge a message.
   *
   * @param answer takes the verdict; called in the actor
   */
  record ValidateMessage(
      Validate message, PubSub.TopicValidator validator, Consumer<ValidationResult> answer)
      implements Request {}

  /** The topic has no validator any more: end when all is judged. */
  record Retire() implements Request {}

  private record Judged(
      long number, @Nullable ValidationResult verdict, @Nullable Throwable failure)
      implements Request {}

  /** Look for those that are late. */
  private record Look() implements Request {}

  private record Case(ValidateMessage asked, long sinceMs) {}

  private final TimerScheduler<Request> timers;
  private final int maxConcurrent;
  private final Tools tools;
  private final Executor users;
  private final Deque<Case> waiting = new ArrayDeque<>();
  private final Map<Long, Case> running = new LinkedHashMap<>();
  private final LogThrottle complaints = new LogThrottle();
  private long begun;
  private boolean retired;

  /**
   * The behavior of one incarnation.
   *
   * @param users runs the validator
   */
  static Behavior<Request> create(int maxConcurrent, Tools tools, Executor users) {
    return Behaviors.setup(
        actor ->
            Behaviors.withTimers(
                timers -> new ValidatorActor(actor, timers, maxConcurrent, tools, users)));
  }

  private ValidatorActor(
      ActorContext<Request> actor,
      TimerScheduler<Request> timers,
      int maxConcurrent,
      Tools tools,
      Executor users) {
    super(actor);
    this.timers = timers;
    this.maxConcurrent = maxConcurrent;
    this.tools = tools;
    this.users = users;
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
      case ValidateMessage asked -> waiting.add(new Case(asked, tools.clock().nowMs()));
      case Judged(long number, var verdict, var failure) -> judged(number, verdict, failure);
      case Look() -> {
        forgetLate(running.values().iterator());
        forgetLate(waiting.iterator());
      }
    }
    while (running.size() < maxConcurrent && !waiting.isEmpty()) {
      begin(waiting.remove());
    }
    if (!running.isEmpty() && !timers.isTimerActive(Look.class)) {
      long oldestMs = running.values().iterator().next().sinceMs();
      long dueMs = Math.max(1, oldestMs + TIMEOUT_MS - tools.clock().nowMs());
      timers.startSingleTimer(Look.class, new Look(), Duration.ofMillis(dueMs));
    }
    return this;
  }

  private void begin(Case next) {
    long number = ++begun;
    running.put(number, next);
    ActorRef<Request> self = getContext().getSelf();
    ValidateMessage asked = next.asked();
    users.execute(
        () -> {
          try {
            var unused =
                asked
                    .validator()
                    .validate(asked.message())
                    .whenComplete(
                        (verdict, failure) -> self.tell(new Judged(number, verdict, failure)));
          } catch (RuntimeException | Error thrown) {
            self.tell(new Judged(number, null, thrown));
          }
        });
  }

  private void judged(
      long number, @Nullable ValidationResult verdict, @Nullable Throwable failure) {
    Case over = running.remove(number);
    if (over == null) {
      return;
    }
    if (verdict == null) {
      tools.counters().count("validator.failed");
      long count = complaints.record(1, tools.clock().nowMs());
      if (count > 0) {
        getContext()
            .getLog()
            .warn(
                "the validator of {} failed at {} messages, which are ignored; the last time",
                over.asked().message().message().topic(),
                count,
                failure);
      }
    }
    over.asked().answer().accept(verdict == null ? ValidationResult.IGNORE : verdict);
  }

  private void forgetLate(Iterator<Case> oldestFirst) {
    long lateMs = tools.clock().nowMs() - TIMEOUT_MS;
    while (oldestFirst.hasNext() && oldestFirst.next().sinceMs() - lateMs <= 0) {
      oldestFirst.remove();
      tools.counters().count("validator.late");
    }
  }
}
