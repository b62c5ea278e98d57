package io.kaiku.durable.core;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.BucketShares;
import io.kaiku.durable.core.consume.CoalescedHeartbeat;
import io.kaiku.durable.core.consume.JoinQueue;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.OwnerMachine;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.consume.Tenure;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A candidate whose work takes some time to stop. */
final class SimOwner extends SimProcess<SubscriptionMember.Command, Tick, OwnerMachine.Event> {
  /**
   * Stands for the timer of the peer's coalesced heartbeat, which also stops while it is frozen.
   */
  private static final SubscriptionMember.Command RENEWAL_DUE = new SubscriptionMember.Commit(-1);

  /** The tenures whose work has not returned. */
  final List<Tenure> working = new ArrayList<>();

  /** The longest time that work takes to return in a hand-over. After a lapse it takes 700 ms. */
  int handOverMs = 20;

  /** A planted bug: the work ignores a lapse. */
  boolean ignoresLapse;

  /** A planted bug: a bucket is released before its work has returned. */
  boolean releasesEarly;

  long steps;
  boolean hasStopped;

  private final OwnedName name;
  private final Consumer<Tenure> onGained;

  SimOwner(DurableWorld world, String dataCentre, OwnedName name, Consumer<Tenure> onGained) {
    super(world, dataCentre);
    this.name = name;
    this.onGained = onGained;
    topic = topicIn(world);
    start();
  }

  static String topicIn(DurableWorld world) {
    return OwnedName.topicOf(TopicSite.of(DurableWorld.placesOf(world.keepers)));
  }

  @Override
  Machine<SubscriptionMember.Command, Envelope, Tick, OwnerMachine.Event> create(
      RandomGenerator random) {
    working.clear();
    hasStopped = false;
    ClientConfig config = config();
    var shared = new CoalescedHeartbeat(config.id());
    Runnable wakeUp = () -> command(new SubscriptionMember.WakeUp());
    var machine =
        new OwnerMachine(
            config,
            name,
            random,
            shared.slotFor(config.id(), wakeUp),
            new JoinQueue().placeFor(wakeUp));
    later(Math.floorMod(config.id(), CoalescedHeartbeat.INTERVAL_MS), () -> command(RENEWAL_DUE));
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
            machine.handle(in, nowMs, out);
          }
        });
  }

  @Override
  long newId() {
    return name.kind() == OwnedName.Kind.LEADER
        ? BucketShares.newSeniorId(
            DurableWorld.EPOCH_MS + world.net.nowMs(), world.random.nextInt())
        : BucketShares.newMemberId(world.random);
  }

  @Override
  SubscriptionMember.Command startCommand() {
    return new SubscriptionMember.Start();
  }

  @Override
  void onEvent(OwnerMachine.Event event) {
    switch (event) {
      case OwnerMachine.Gained(Tenure tenure) -> {
        onGained.accept(tenure);
        working.add(tenure);
      }
      case OwnerMachine.Revoked(Tenure tenure) -> {
        if (releasesEarly) {
          release(tenure);
        }
        finish(tenure, world.random.nextInt(handOverMs));
      }
      case OwnerMachine.Lapsed(Tenure tenure) -> finish(tenure, 700);
      case OwnerMachine.Reported(MemberEvent reported) -> {
        hasStopped |= reported instanceof MemberEvent.Stopped;
        if (reported instanceof MemberEvent.Failed) {
          later(
              1_000,
              () -> {
                kill();
                start();
              });
        }
      }
    }
  }

  private void finish(Tenure tenure, long afterMs) {
    if (!ignoresLapse || tenure.isLeasedAt(world.net.nowMs())) {
      later(
          afterMs,
          () -> {
            if (working.remove(tenure)) {
              release(tenure);
            }
          });
    }
  }

  private void release(Tenure tenure) {
    tenure.release();
    command(new SubscriptionMember.WakeUp());
  }

  /** Returns the buckets in which the application would begin work now. */
  long valid() {
    return !isAlive()
        ? 0
        : working.stream()
            .filter(tenure -> tenure.isValidAt(world.net.nowMs()))
            .mapToLong(tenure -> 1L << tenure.bucket())
            .reduce(0, (some, more) -> some | more);
  }
}
