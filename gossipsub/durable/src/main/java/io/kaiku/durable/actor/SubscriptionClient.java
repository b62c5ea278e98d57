package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.MemberEvent;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.metrics.LogThrottle;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One member of a named subscription, which passes its tasks to the application. After a crash it
 * joins again as a new member. Thread-safe.
 */
public final class SubscriptionClient
    extends Client<SubscriptionMember.Command, SubscriptionMember.Timer, MemberEvent> {
  private static final Logger LOG = LoggerFactory.getLogger(SubscriptionClient.class);

  private final SubscriptionMember.Options options;
  private final HandlerRunner runner;
  private final PubSub pubSub;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final LogThrottle waitingLog = new LogThrottle();
  private final LogThrottle deadLetterLog = new LogThrottle();
  private final LogThrottle roleLog = new LogThrottle();
  private final LogThrottle blockedLog = new LogThrottle();
  private volatile boolean stopping;

  /** The machine of the current incarnation. It is used only in the actor. */
  private @Nullable SubscriptionMember machine;

  SubscriptionClient(
      DurableModule module,
      String topic,
      SubscriptionMember.Options options,
      HandlerRunner runner,
      PubSub pubSub) {
    super(module, topic, "member");
    this.options = options;
    this.runner = runner;
    this.pubSub = pubSub;
  }

  /** Returns a stage that completes, in an actor, once the subscription exists. */
  public CompletionStage<Void> ready() {
    return ready.minimalCompletionStage();
  }

  /**
   * Returns a stage that completes, in an actor, when the member has ended. It fails if the member
   * cannot work.
   */
  public CompletionStage<Void> ended() {
    return ended.minimalCompletionStage();
  }

  /** Finishes the running calls, commits, and ends. */
  public void stop() {
    stopping = true;
    runner.onStopping();
    actor().execute(() -> command(new SubscriptionMember.Stop()));
  }

  /** Returns whether a call of the handler runs on a thread. */
  public boolean runsOn(Thread thread) {
    return runner.runsOn(thread);
  }

  /** Ends the member without a commit, unless it has ended. */
  @Override
  public void abort() {
    if (!ended.isDone()) {
      LOG.warn(
          "{} has stopped before its handler had returned and the keepers had its position, so some"
              + " events may be repeated",
          runner.description());
      runner.interrupt();
      end(null);
    }
  }

  @Override
  SubscriptionMember createMachine(ClientConfig config, RandomGenerator random) {
    machine = new SubscriptionMember(config, options, random);
    return machine;
  }

  @Override
  void onStart() {
    command(new SubscriptionMember.Start());
    if (stopping) {
      command(new SubscriptionMember.Stop());
    }
  }

  @Override
  void onInterrupted() {}

  @Override
  void onEvent(MemberEvent event) {
    Executor actor = actor();
    Consumer<SubscriptionMember.Finished> onFinished =
        result -> actor.execute(() -> command(result));
    switch (event) {
      case MemberEvent.Handle task ->
          runner.run(task, Objects.requireNonNull(machine).expiredMs(), onFinished);
      case MemberEvent.Missed task -> runner.run(task, onFinished);
      case MemberEvent.DeadLetter task ->
          runner.run(task, () -> storeDeadLetter(task, onFinished), onFinished);
      case MemberEvent.Ready() -> ready.complete(null);
      case MemberEvent.Waiting(String cause) ->
          warn(waitingLog, "waits for a majority of its keepers: " + cause);
      case MemberEvent.RolesDiffer(String own, String other) ->
          warn(
              roleLog,
              "has a consumer for "
                  + describeRole(own)
                  + " and one for "
                  + describeRole(other)
                  + ", so each gets only a part of its events; give them different subscriptions");
      case MemberEvent.Stopped() -> end(null);
      case MemberEvent.Failed(String cause, boolean isDenied) -> {
        LOG.error("{} has ended: {}", runner.description(), cause);
        end(new DurableFailure(DurableFailure.Kind.UNAVAILABLE, cause, isDenied));
      }
    }
  }

  private void storeDeadLetter(
      MemberEvent.DeadLetter task, Consumer<SubscriptionMember.Finished> onFinished) {
    if (DeadLetterRecord.isDeadLetters(topic)) {
      warn(
          deadLetterLog,
          "skips an event that is not a dead letter, or that its database has given up");
      onFinished.accept(new SubscriptionMember.Finished(task.ticket(), 1, null));
      return;
    }
    var outcome =
        new TopicPublisher.Outcome() {
          @Override
          public void onStored(Batch batch, int index) {
            runner.counters().count("subscription.dead_letter");
            warn(deadLetterLog, "has moved an event to " + batch.stream().topic());
            onFinished.accept(new SubscriptionMember.Finished(task.ticket(), 1, null));
          }

          @Override
          public void onFailed(DurableFailure failure) {
            String cause = String.valueOf(failure.getMessage());
            runner.counters().count("subscription.blocked");
            warn(
                blockedLog,
                "cannot store a dead letter, so later events of its key wait: " + cause);
            onFinished.accept(
                new SubscriptionMember.Finished(
                    task.ticket(), 0, new SubscriptionMember.Failure(cause, false)));
          }
        };
    try {
      module
          .publisher(DeadLetterRecord.topicFor(topic), pubSub)
          .publish(deadLetterOf(task), -1, outcome);
    } catch (DurableFailure e) {
      outcome.onFailed(e);
    }
  }

  private Batch.Entry deadLetterOf(MemberEvent.DeadLetter task) {
    Batch batch = task.batch();
    Batch.Entry event = batch.entry(task.index());
    // The message of an exception can quote a decrypted event.
    String reason = Mailbox.isPostbox(topic) ? task.cause().split(":", 2)[0] : task.cause();
    var letter =
        new DeadLetterRecord(
            options.name(),
            reason,
            task.attempts(),
            batch.stream(),
            batch.first() + task.index(),
            batch.header().timeMs(),
            event);
    // A key that is not UTF-8 grows when it is decoded.
    String decoded = EventAttributes.decode(event.attributes()).key();
    String key = Bytes.utf8(decoded).size() <= EventAttributes.MAX_KEY_BYTES ? decoded : "";
    return new Batch.Entry(
        new EventAttributes(key, options.name(), Map.of()).encode(), letter.encode());
  }

  private static String describeRole(String role) {
    return role.isEmpty() ? "all events" : Printable.replaceControls(role, '?');
  }

  private void warn(LogThrottle throttle, String problem) {
    long count = throttle.record(1, TimeUnit.NANOSECONDS.toMillis(System.nanoTime()));
    if (count > 0) {
      LOG.warn("{} {}{}", runner.description(), problem, count > 1 ? " (" + count + " times)" : "");
    }
  }

  private void end(@Nullable DurableFailure failure) {
    finish();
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
}
