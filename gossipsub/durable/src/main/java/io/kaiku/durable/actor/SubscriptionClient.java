package io.kaiku.durable.actor;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.BucketShares;
import io.kaiku.durable.core.consume.CoalescedHeartbeat;
import io.kaiku.durable.core.consume.JoinQueue;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.kernel.machine.Machine;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The actor of one member of a subscription at the keepers. After a crash it joins again as a new
 * member.
 */
final class SubscriptionClient extends TopicClient<SubscriptionMember.Command, Tick, MemberEvent> {
  private static final long RELEASE_INTERVAL_MS = 100;

  final MemberHost host;

  final SubscriptionMember.Options options;

  /** The callers that wait for a commit, by token. Only the actor uses them. */
  private final NavigableMap<Long, CompletableFuture<Void>> commits = new TreeMap<>();

  volatile Supplier<SubscriptionMember.Outlook> outlook = () -> SubscriptionMember.Outlook.UNKNOWN;

  private long lastToken;
  private CoalescedHeartbeat.@Nullable Slot slot;
  private JoinQueue.@Nullable Place place;

  SubscriptionClient(DurableModule module, SubscriptionMember.Options options, MemberHost host) {
    super(module, host.topic, "member");
    this.options = options;
    this.host = host;
    host.observe(this::stop, this::finish);
  }

  private void stop() {
    actor()
        .execute(
            () -> {
              schedule(host.acknowledgementGraceMs(), this::releaseUnacknowledged);
              command(stopCommand());
            });
  }

  private SubscriptionMember.Command stopCommand() {
    return host.isBroken() ? new SubscriptionMember.StopBroken() : new SubscriptionMember.Stop();
  }

  /** Commits now. The future stays incomplete if the member fails first. */
  CompletableFuture<Void> commit() {
    var stored = new CompletableFuture<Void>();
    actor()
        .execute(
            () -> {
              commits.put(++lastToken, stored);
              command(new SubscriptionMember.Commit(lastToken));
            });
    return stored;
  }

  void pause(boolean isPaused) {
    actor().execute(() -> command(new SubscriptionMember.Pause(isPaused)));
  }

  @Override
  void abort() {
    host.abort();
  }

  @Override
  long newId(RandomGenerator random) {
    return options.policy().isSerial()
        ? BucketShares.newExclusiveId(random)
        : BucketShares.newMemberId(random);
  }

  @Override
  Machine<SubscriptionMember.Command, DurableMessage, Tick, MemberEvent> createMachine(
      ClientConfig config, RandomGenerator random) {
    Runnable wakeUp = () -> actor().execute(() -> command(new SubscriptionMember.WakeUp()));
    slot = module.heartbeat.slotFor(config.id(), wakeUp);
    place = module.joins.placeFor(wakeUp);
    var member =
        new SubscriptionMember(
            config, options, random, host.trialLock(), host.memory(), slot, place);
    HandlerRunner<MemberJob> runner = host.run(member.queue(), wakeUp);
    outlook = () -> runner.read(member::outlook);
    return (in, nowMs, out) -> {
      member.prepare(in);
      runner.update(() -> member.handle(in, nowMs, out));
    };
  }

  private void releaseUnacknowledged() {
    host.releaseUnacknowledged(() -> command(new SubscriptionMember.Abandon()));
    schedule(RELEASE_INTERVAL_MS, this::releaseUnacknowledged);
  }

  @Override
  void onStart() {
    command(new SubscriptionMember.Start());
    if (host.isStopping()) {
      command(stopCommand());
    }
  }

  @Override
  void onInterrupted() {
    if (place != null) {
      place.leave();
    }
    if (slot != null) {
      slot.leave();
    }
    commits.clear();
    host.onInterrupted();
  }

  @Override
  void onEvent(MemberEvent event) {
    if (event instanceof MemberEvent.Committed(long token)) {
      commits.headMap(token, true).values().forEach(stored -> stored.complete(null));
      commits.headMap(token, true).clear();
    }
    host.onEvent(event);
  }
}
