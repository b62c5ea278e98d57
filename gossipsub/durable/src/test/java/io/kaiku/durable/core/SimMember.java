package io.kaiku.durable.core;

import io.kaiku.durable.core.client.MemberEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A member of a subscription, whose handlers take time and can fail. */
final class SimMember
    extends SimProcess<SubscriptionMember.Command, SubscriptionMember.Timer, MemberEvent> {
  /** The time after which a task starts no further call. */
  private static final long RUN_MS = 10;

  final List<Event> handled = new ArrayList<>();
  final List<Event> deadLetters = new ArrayList<>();
  final List<Long> failedCallsMs = new ArrayList<>();
  SubscriptionMember.Options options =
      new SubscriptionMember.Options(
          "billing", List.of(), subject -> true, SubscriptionChange.BEGINNING, 8, 3, 100);
  Predicate<Event> isPoison = event -> false;
  int maxHandlerMs = 10;
  boolean storesDeadLetters = true;

  /** A planted bug: a dead letter counts as done before it is stored. */
  boolean commitsBeforeDeadLetter;

  long missed;
  boolean ready;
  boolean stopped;
  String failure = "";
  String waiting = "";

  SimMember(DurableWorld world, String dataCentre) {
    super(world, dataCentre);
  }

  @Override
  Machine<SubscriptionMember.Command, DurableMessage, SubscriptionMember.Timer, MemberEvent> create(
      RandomGenerator random) {
    ready = false;
    stopped = false;
    failure = "";
    return new SubscriptionMember(config(), options, random);
  }

  @Override
  SubscriptionMember.Command startCommand() {
    return new SubscriptionMember.Start();
  }

  /** Stops gracefully, and returns how long that took. */
  long stop() {
    command(new SubscriptionMember.Stop());
    long tookMs = world.runUntil("a member has stopped", () -> stopped);
    kill();
    return tookMs;
  }

  @Override
  void onEvent(MemberEvent event) {
    switch (event) {
      case MemberEvent.Handle task -> start(task, 0, world.net.nowMs() + RUN_MS);
      case MemberEvent.Waiting(String cause) -> waiting = cause;
      case MemberEvent.DeadLetter task when commitsBeforeDeadLetter -> {
        finish(task, 1, null);
        later(2_000, () -> complete(task.batch(), task.index(), deadLetters));
      }
      case MemberEvent.DeadLetter task ->
          later(
              20,
              () -> {
                if (storesDeadLetters) {
                  complete(task.batch(), task.index(), deadLetters);
                }
                finish(task, storesDeadLetters ? 1 : 0, storesDeadLetters ? null : "not stored");
              });
      case MemberEvent.Missed task -> {
        missed += task.last() - task.first() + 1;
        finish(task, 1, null);
      }
      case MemberEvent.Ready() -> ready = true;
      case MemberEvent.RolesDiffer roles -> throw new AssertionError(roles);
      case MemberEvent.Stopped() -> stopped = true;
      case MemberEvent.Failed failed -> failure = failed.cause();
    }
  }

  private void start(MemberEvent.Handle task, int index, long endMs) {
    if (index == task.calls().size() || world.net.nowMs() >= Math.min(endMs, task.untilMs())) {
      finish(task, index, null);
      return;
    }
    MemberEvent.Call call = task.calls().get(index);
    world.checker.started(name(), call.bucket(), call.token());
    later(
        world.random.nextInt(maxHandlerMs),
        () -> {
          if (isPoison.test(SimPublisher.eventAt(call.batch(), call.index()))) {
            failedCallsMs.add(world.net.nowMs());
            finish(task, index, "poison");
          } else {
            complete(call.batch(), call.index(), handled);
            start(task, index + 1, endMs);
          }
        });
  }

  private void finish(MemberEvent.Task task, int succeeded, @Nullable String cause) {
    command(
        new SubscriptionMember.Finished(
            task.ticket(),
            succeeded,
            cause == null ? null : new SubscriptionMember.Failure(cause, false)));
  }

  private void complete(Batch batch, int index, List<Event> log) {
    log.add(SimPublisher.eventAt(batch, index));
    world.checker.completed(
        log.getLast(), EventAttributes.decode(batch.entry(index).attributes()).key());
  }
}
