package io.kaiku.durable.actor;

import io.kaiku.consumer.FailureLog;
import io.kaiku.consumer.HandlerRunner;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.TrialLock;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Tools;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of a subscription's member that faces the application, wherever the topic is stored. It
 * runs the tasks of the member's queue, stores its dead letters, and reports its end. Thread-safe.
 */
public final class MemberHost {
  // Logging configurations refer to these names.
  private static final Logger LOG = LoggerFactory.getLogger(SubscriptionClient.class);
  private static final Logger HANDLER_LOG =
      LoggerFactory.getLogger("io.kaiku.durable.actor.HandlerRunner");

  /** What all consumers in this JVM may borrow for events that are blocked. */
  private static final WindowBudget BLOCKED_EVENTS =
      new WindowBudget(Runtime.getRuntime().maxMemory());

  final String topic;

  private final Application application;
  private final Tools tools;
  private final long acknowledgementGraceMs;
  private final String description;
  private final DeadLetterWriter deadLetters;
  private final TrialLock trialLock = new ProcessTrialLock();
  private final MemoryShare memory = BLOCKED_EVENTS.newShare();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final LogThrottle waitingLog = new LogThrottle();
  private final LogThrottle roleLog = new LogThrottle();
  private final LogThrottle stuckLog = new LogThrottle();
  private volatile Runnable onStop = () -> {};
  private volatile Runnable onEnd = () -> {};
  private volatile boolean stopping;

  /** The runner of the latest incarnation. */
  private volatile @Nullable HandlerRunner<MemberJob> runner;

  /** The code of a consumer. */
  public interface Application {

    /** Receives the runner of a new incarnation, before its first task. It must not block. */
    void onStart(HandlerRunner<MemberJob> runner);

    /** See {@link HandlerRunner.Application#newHandler}. */
    HandlerRunner.Handler<MemberJob> newHandler(HandlerRunner<MemberJob> runner);

    /**
     * Prepares for storing a dead letter. Returns false if the event needs none, because it has
     * taken effect after all.
     */
    boolean giveUp(MemberJob job);

    /** Returns whether an unacknowledged event may be the reason why the consumer stops. */
    boolean isBroken();
  }

  /**
   * What a member needs from its peer.
   *
   * @param stopTimeoutMs the time after which a member that is stopping is aborted
   */
  public record Environment(PubSub pubSub, Tools tools, long stopTimeoutMs) {}

  public MemberHost(
      TopicBackend backend,
      String topic,
      String subscription,
      Application application,
      Environment environment) {
    this.topic = topic;
    this.application = application;
    this.tools = environment.tools;
    // A peer that stops gives its members only half of the timeout.
    this.acknowledgementGraceMs = environment.stopTimeoutMs / 4;
    this.description = "the subscription " + subscription + " of topic " + topic;
    this.deadLetters =
        new DeadLetterWriter(this, backend, subscription, environment.pubSub, tools.counters());
  }

  /**
   * Sets the listeners that run after each call of {@link #stop}, and just before the member ends.
   */
  public void observe(Runnable stopListener, Runnable endListener) {
    onStop = stopListener;
    onEnd = endListener;
  }

  /** Returns a stage that completes once the subscription exists. Its callbacks must not block. */
  public CompletionStage<Void> ready() {
    return ready.minimalCompletionStage();
  }

  /**
   * Returns a stage that completes when the member has ended. It fails if the member cannot work.
   * Its callbacks must not block.
   */
  public CompletionStage<Void> ended() {
    return ended.minimalCompletionStage();
  }

  /** Asks the member to finish the running calls, to commit, and to end. */
  public void stop() {
    stopping = true;
    runner().ifPresent(HandlerRunner::onHandOver);
    onStop.run();
  }

  public boolean isStopping() {
    return stopping;
  }

  boolean isBroken() {
    return application.isBroken();
  }

  public boolean hasEnded() {
    return ended.isDone();
  }

  /** Returns whether a call of the handler runs on a thread. */
  public boolean runsOn(Thread thread) {
    return runner().filter(current -> current.runsOn(thread)).isPresent();
  }

  /** Ends the member without a commit, unless it has ended. */
  public void abort() {
    if (!ended.isDone()) {
      LOG.warn(
          "{} has stopped before its handler had returned and its position was stored, so some"
              + " events may be repeated",
          description);
      stopCalls();
      end(null);
    }
  }

  public TrialLock trialLock() {
    return trialLock;
  }

  /** Returns the memory for blocked events. Only the thread of the member may use it. */
  public MemoryShare memory() {
    return memory;
  }

  public Tools tools() {
    return tools;
  }

  /** Returns how long a member that is stopping waits for the application's acknowledgements. */
  public long acknowledgementGraceMs() {
    return acknowledgementGraceMs;
  }

  /** Begins an incarnation, and returns the runner of its queue. */
  public HandlerRunner<MemberJob> run(KeyedQueue<MemberJob> queue, Runnable wakeSource) {
    var started =
        new HandlerRunner<>(
            queue,
            new Tasks(),
            wakeSource,
            new FailureLog(HANDLER_LOG, topic, description, tools.counters()),
            tools.clock()::nowMs,
            tools.alarms());
    runner = started;
    application.onStart(started);
    return started;
  }

  private Optional<HandlerRunner<MemberJob>> runner() {
    return Optional.ofNullable(runner);
  }

  /**
   * Leaves the events that the application has not acknowledged to the next consumer, while there
   * is still time to commit.
   *
   * @param abandon runs first if one of these events may have broken the application
   */
  public void releaseUnacknowledged(Runnable abandon) {
    if (application.isBroken()) {
      abandon.run();
    }
    runner().ifPresent(HandlerRunner::releaseUnacknowledged);
  }

  /** Interrupts the running calls, because the member no longer renews their leases. */
  private void stopCalls() {
    runner().ifPresent(HandlerRunner::close);
    runner().ifPresent(HandlerRunner::interrupt);
  }

  /** Ends an incarnation. */
  public void onInterrupted() {
    stopCalls();
    trialLock.endCalls();
    trialLock.release();
    var unused = memory.resize(0);
  }

  /** Handles a report of the member. */
  public void onEvent(MemberEvent event) {
    switch (event) {
      case MemberEvent.Stuck() ->
          warn(
              stuckLog,
              "gives up its share until it takes events again, because all calls of its handler"
                  + " ignore their interrupt, or its subscriber has no demand");
      case MemberEvent.Ready() -> ready.complete(null);
      case MemberEvent.Waiting(String cause) -> warn(waitingLog, "waits for its keepers: " + cause);
      case MemberEvent.RolesDiffer(String own, String other) ->
          warn(
              roleLog,
              "has a consumer for "
                  + describeRole(own)
                  + " and one for "
                  + describeRole(other)
                  + (own.isEmpty() || other.isEmpty()
                      ? ", so only the one for all events gets any"
                      : ", so its events wait until one of them stops")
                  + "; unless one is replacing the other, give them different subscriptions");
      case MemberEvent.Committed(long token) -> {} // The requester's actor handles it.
      case MemberEvent.Stopped() -> end(null);
      case MemberEvent.Failed(String cause, boolean isDenied) -> {
        LOG.error("{} has ended: {}", description, cause);
        end(new DurableFailure(DurableFailure.Kind.UNAVAILABLE, cause, isDenied));
      }
    }
  }

  private static String describeRole(String role) {
    return role.isEmpty() ? "all events" : role;
  }

  /** Logs a problem of the member, unless a throttle holds it back. */
  public void warn(LogThrottle throttle, String problem) {
    long count = throttle.record(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime()));
    if (count > 0) {
      LOG.warn(
          "{} {}{}",
          description,
          Printable.replaceControls(problem, '?'),
          count > 1 ? " (" + count + " times)" : "");
    }
  }

  private void end(@Nullable DurableFailure failure) {
    onEnd.run();
    ready.completeExceptionally(
        failure != null
            ? failure
            : new DurableFailure(
                DurableFailure.Kind.UNAVAILABLE,
                "the consumer was stopped before its subscription existed"));
    if (failure == null) {
      ended.complete(null);
    } else {
      ended.completeExceptionally(failure);
    }
  }

  private final class Tasks implements HandlerRunner.Application<MemberJob> {
    @Override
    public HandlerRunner.Handler<MemberJob> newHandler(HandlerRunner<MemberJob> caller) {
      HandlerRunner.Handler<MemberJob> handler = application.newHandler(caller);
      return task -> {
        MemberJob first = task.jobs().getFirst();
        if (first.isNotice()) {
          tools.counters().count("subscription.missed", first.missed());
          HANDLER_LOG.warn(
              "{} has missed {}, which have expired or were given up", description, first);
        }
        handler.handle(task);
      };
    }

    @Override
    public boolean storeDeadLetter(MemberJob job) {
      return !application.giveUp(job) || deadLetters.store(job);
    }
  }
}
