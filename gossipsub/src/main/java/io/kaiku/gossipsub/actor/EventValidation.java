package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.ValidationScheduler;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Deliver;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the validator of one topic as its {@link ValidationScheduler} decides. It outlives the
 * router. Thread-safe.
 */
final class EventValidation {
  private final PubSub.TopicValidator validator;
  private final Tools tools;
  private final Executor executor;
  private final Output output;
  private final ValidationScheduler scheduler;
  private final List<CompletableFuture<Void>> idleListeners = new ArrayList<>();

  /** Receives the outcomes, under a lock. */
  interface Output extends ValidationScheduler.Output {
    /** Reports a call that has thrown or returned null, and so counts as ignored. */
    void failed(@Nullable Throwable failure);
  }

  EventValidation(
      PubSub.TopicValidator validator,
      int maxConcurrent,
      Tools tools,
      Executor executor,
      Output output) {
    this.validator = validator;
    this.tools = tools;
    this.executor = executor;
    this.output = output;
    this.scheduler =
        new ValidationScheduler(
            maxConcurrent, tools.clock()::nowMs, call -> executor.execute(() -> run(call)), output);
  }

  synchronized void add(Deliver events) {
    scheduler.add(events);
  }

  synchronized void add(Validate message, Consumer<ValidationResult> onResult) {
    scheduler.add(message, onResult);
  }

  synchronized void addGap(PeerId author, long count) {
    scheduler.addGap(author, count);
  }

  /** Returns a future that completes when event streams have no backlog. */
  synchronized CompletionStage<Void> whenIdle() {
    var idle = new CompletableFuture<Void>();
    idleListeners.add(idle);
    notifyIfIdle();
    return idle;
  }

  synchronized long abandon() {
    long count = scheduler.abandon();
    notifyIfIdle();
    return count;
  }

  private void run(ValidationScheduler.Call call) {
    Registration timer =
        tools
            .alarms()
            .in(Math.max(1, call.deadlineMs() - tools.clock().nowMs()), () -> finish(call, null));
    BiConsumer<@Nullable ValidationResult, @Nullable Throwable> onResult =
        (result, failure) -> {
          timer.close();
          if (result == null) {
            fail(call, failure);
          } else {
            finish(call, result);
          }
        };
    try {
      var unused = validator.validate(call.request()).whenComplete(onResult);
    } catch (RuntimeException | Error thrown) {
      onResult.accept(null, thrown);
    }
  }

  private synchronized void fail(ValidationScheduler.Call call, @Nullable Throwable failure) {
    output.failed(failure);
    finish(call, ValidationResult.IGNORE);
  }

  private synchronized void finish(
      ValidationScheduler.Call call, @Nullable ValidationResult result) {
    scheduler.onResult(call, result);
    notifyIfIdle();
  }

  private void notifyIfIdle() {
    if (!scheduler.hasEvents()) {
      idleListeners.forEach(listener -> executor.execute(() -> listener.complete(null)));
      idleListeners.clear();
    }
  }
}
