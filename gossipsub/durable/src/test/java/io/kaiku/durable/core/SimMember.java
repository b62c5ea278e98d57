package io.kaiku.durable.core;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.BucketShares;
import io.kaiku.durable.core.consume.CoalescedHeartbeat;
import io.kaiku.durable.core.consume.JoinQueue;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.consume.TrialLock;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A member of a subscription, whose handlers take time and can fail. */
final class SimMember extends SimProcess<SubscriptionMember.Command, Tick, MemberEvent> {
  /**
   * Stands for the timer of the peer's coalesced heartbeat, which also stops while it is frozen.
   */
  private static final SubscriptionMember.Command RENEWAL_DUE = new SubscriptionMember.Commit(-1);

  final List<Event> handled = new ArrayList<>();
  final List<Event> deadLetters = new ArrayList<>();
  final List<MemberJob> givenUp = new ArrayList<>();
  final List<Long> failedCallsMs = new ArrayList<>();
  final List<Long> revokedMs = new ArrayList<>();
  SubscriptionMember.Options options =
      new SubscriptionMember.Options(
          "billing",
          List.of(),
          subject -> true,
          StartPoint.atTime(SubscriptionChange.BEGINNING),
          new QueuePolicy(8, 3, 100),
          "");
  Predicate<Event> isPoison = event -> false;
  Predicate<Event> crashesAt = event -> false;
  Predicate<Event> hangsAt = event -> false;

  int minHandlerMs;
  int maxHandlerMs = 10;
  boolean storesDeadLetters = true;

  /** A planted bug: a dead letter counts as done before it is stored. */
  boolean commitsBeforeDeadLetter;

  int lendableBytes = 64 << 20;

  long steps;
  long missed;
  boolean ready;
  boolean stopped;
  long committedToken;
  String failure = "";
  String waiting = "";
  long mostQueuedBytes;

  KeyedQueue<MemberJob> queue;

  /** Members share it to stand for the consumers of one peer. */
  JoinQueue joins = new JoinQueue();

  TrialLock trialLock = TrialLock.UNSHARED;

  private JoinQueue.Place place;
  private long timerMs;

  private @Nullable SubscriptionMember running;

  SimMember(DurableWorld world, String dataCentre) {
    super(world, dataCentre);
  }

  @Override
  Machine<SubscriptionMember.Command, Envelope, Tick, MemberEvent> create(RandomGenerator random) {
    ready = false;
    stopped = false;
    failure = "";
    timerMs = Long.MAX_VALUE;
    ClientConfig config = config();
    var shared = new CoalescedHeartbeat(config.id());
    if (place != null) {
      place.leave();
    }
    place = joins.placeFor(() -> command(new SubscriptionMember.WakeUp()));
    var member =
        new SubscriptionMember(
            config,
            options,
            random,
            trialLock,
            bytes -> bytes <= lendableBytes,
            shared.slotFor(config.id(), () -> command(new SubscriptionMember.WakeUp())),
            place);
    running = member;
    queue = member.queue();
    later(config.id() % CoalescedHeartbeat.INTERVAL_MS, () -> command(RENEWAL_DUE));
    return onTopic(
        (in, nowMs, out) -> {
          if (in instanceof In.Do(SubscriptionMember.Command command)
              && command.equals(RENEWAL_DUE)) {
            later(CoalescedHeartbeat.INTERVAL_MS, () -> command(RENEWAL_DUE));
            shared.tick(nowMs, out::send, out::dial);
          } else if (in instanceof In.Received(PeerId from, DurableMessage.Renewed response)) {
            shared.onRenewed(from, response, nowMs);
          } else {
            steps++;
            member.prepare(in);
            member.handle(in, nowMs, out);
            dispatch();
          }
        });
  }

  @Override
  long newId() {
    return BucketShares.newMemberId(world.random);
  }

  @Override
  SubscriptionMember.Command startCommand() {
    return new SubscriptionMember.Start();
  }

  void use(QueuePolicy policy) {
    options =
        new SubscriptionMember.Options(
            "billing", List.of(), subject -> true, StartPoint.atTime(0), policy, "");
  }

  /** Returns the requests to retry all its dead letters. */
  List<FailureState.Retry> retries() {
    var letters =
        new StreamId(
            DeadLetterRecord.topicFor(DurableWorld.TOPIC),
            id,
            Bytes.wrap(new byte[StreamId.EPOCH_BYTES]));
    List<FailureState.Retry> retries = new ArrayList<>();
    for (MemberJob job : givenUp) {
      retries.add(
          new FailureState.Retry(
              new EventRef(letters, retries.size() + 1),
              job.event().ref(),
              job.bucket(),
              job.event().origin().timeMs()));
    }
    return retries;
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
      case MemberEvent.Stuck() -> waiting = "stuck";
      case MemberEvent.Waiting(String cause) -> waiting = cause;
      case MemberEvent.Ready() -> ready = true;
      case MemberEvent.RolesDiffer roles -> failure = roles.toString();
      case MemberEvent.Committed(long token) -> committedToken = token;
      case MemberEvent.Stopped() -> stopped = true;
      case MemberEvent.Failed failed -> failure = failed.cause();
    }
  }

  /** Does what the handler runner does with its threads. */
  private void dispatch() {
    long nowMs = world.net.nowMs();
    mostQueuedBytes = Math.max(mostQueuedBytes, queue.bytes());
    queue.expire(nowMs).stream().filter(Task::isRevoked).forEach(task -> revokedMs.add(nowMs));
    for (Task<MemberJob> task = queue.poll(nowMs); task != null; task = queue.poll(nowMs)) {
      run(task, task.jobs().getFirst());
    }
    if (queue.nextTimerMs(nowMs) < timerMs) {
      timerMs = queue.nextTimerMs(nowMs);
      long dueMs = timerMs;
      later(
          dueMs - nowMs,
          () -> {
            timerMs = timerMs == dueMs ? Long.MAX_VALUE : timerMs;
            dispatch();
          });
    }
    if (queue.progress().takeWakeUp()) {
      command(new SubscriptionMember.WakeUp());
    }
  }

  private void run(Task<MemberJob> task, MemberJob job) {
    if (job.isNotice()) {
      missed += job.missed();
      later(0, () -> finish(task, true));
    } else if (!task.storesDeadLetter() && job.isOutside(options.filter())) {
      later(0, () -> finish(task, new Outcome.Declined("another subject")));
    } else if (!task.storesDeadLetter()) {
      checker().started(name(), job.bucket(), job.token());

      later(world.random.nextInt(minHandlerMs, maxHandlerMs), () -> call(task));
    } else if (commitsBeforeDeadLetter) {
      later(0, () -> finish(task, true));
      later(2_000, () -> complete(job, deadLetters));
    } else {
      later(
          20,
          () -> {
            if (storesDeadLetters) {
              complete(job, deadLetters);
              givenUp.add(job);
            }
            finish(task, storesDeadLetters);
          });
    }
  }

  private void call(Task<MemberJob> task) {
    List<Event> events =
        task.jobs().stream().map(job -> SimPublisher.eventOf(job.event().entry())).toList();
    if (events.stream().anyMatch(crashesAt)) {
      kill();
    } else if (events.stream().anyMatch(isPoison)) {
      failedCallsMs.add(world.net.nowMs());
      finish(task, false);
    } else if (events.stream().noneMatch(hangsAt)) {
      task.jobs().forEach(job -> complete(job, handled));
      finish(task, true);
    }
  }

  private void finish(Task<MemberJob> task, boolean hasSucceeded) {
    finish(task, hasSucceeded ? Outcome.SUCCEEDED : new Outcome.Failed("poison"));
  }

  private void finish(Task<MemberJob> task, Outcome outcome) {
    queue.settle(task, outcome, world.net.nowMs());
    queue.onReturned(task);
    dispatch();
  }

  private void complete(MemberJob job, List<Event> log) {
    log.add(SimPublisher.eventOf(job.event().entry()));
    EventRef place = job.event().ref();
    checker().read(log.getLast(), place.stream().toString(), place.offset());
    checker().completed(log.getLast(), job.key());
    if (world.hasSites) {
      world.siteChecker.known(log.getLast(), dataCentre);
    }
  }

  /** Returns the buckets whose events it may hand to its handler now. */
  long leased() {
    return isAlive() && running != null ? running.leasedAt(world.net.nowMs()) : 0;
  }
}
