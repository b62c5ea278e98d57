package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.JoinQueue;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.consume.TrialLock;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesce;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A keeper can serve many more idle members than active ones, and survives when all wake. */
class JoiningSimTest {
  private static final int MEMBERS = 100;

  /** At this cost of a request, the keeper can serve about 20 active members. */
  private static final long SERVICE_MS = 25;

  private final DurableWorld world = DurableWorld.ordered(1, 1);
  private final SimKeeper keeper = world.keeper(0);
  private final SimPublisher publisher = world.addPublisher();
  private final JoinQueue joins = new JoinQueue();

  private void addMembers(boolean shareQueue) {
    for (int i = 0; i < MEMBERS; i++) {
      var member = new SimMember(world, keeper.dataCentre);
      member.joins = shareQueue ? joins : member.joins;
      member.options =
          new SubscriptionMember.Options(
              "subscription" + i,
              List.of(),
              subject -> true,
              StartPoint.atTime(0),
              new QueuePolicy(8, 3, 100),
              "");
      world.members.add(member);
      member.start();
    }
  }

  /** The members stand for those of one peer, whose renewals would share a message. */
  private void slowDown() {
    keeper.serviceMs = message -> message instanceof Renew ? 0 : SERVICE_MS;
  }

  private long steps() {
    return world.members.stream().mapToLong(member -> member.steps).sum();
  }

  private boolean becomeQuiescent() {
    for (int round = 0; round < 30; round++) {
      long before = steps();
      if (world.run(5_000).members.stream().allMatch(member -> member.ready) && steps() == before) {

        return true;
      }
    }
    return false;
  }

  private void startIdle(boolean shareQueue) {
    addMembers(shareQueue);
    assertThat(becomeQuiescent()).isTrue();
  }

  private long deliver() {
    int expected = world.members.getFirst().handled.size() + 1;
    publisher.publish(1);
    return world.runUntil(
        "all have handled the event",
        () -> world.members.stream().allMatch(member -> member.handled.size() >= expected));
  }

  private void outage() {
    keeper.kill();
    world.run(40_000);
    keeper.start();
  }

  @Test
  void allStartAtOnce() {
    slowDown();
    addMembers(true);

    assertThat(becomeQuiescent()).isTrue();
  }

  @Test
  void anEventWakesAll() {
    startIdle(true);
    slowDown();

    deliver();

    assertThat(becomeQuiescent()).isTrue();
    assertThat(world.members).allMatch(member -> member.handled.size() == 1);
  }

  @Test
  void anOutageWakesAll() {
    startIdle(true);
    slowDown();

    outage();

    assertThat(world.members).anyMatch(member -> member.waiting.contains("queued behind"));
    assertThat(becomeQuiescent()).isTrue();
  }

  /** It shows that the other tests have enough load. */
  @Test
  void withoutTheQueueTheOverloadNeverEnds() {
    world.encodesMessages = false;
    startIdle(false);
    slowDown();

    publisher.publish(1);

    assertThat(becomeQuiescent()).isFalse();
  }

  @Test
  void aKeeperWithSpareTimeIsHardlyWaitedFor() {
    startIdle(true);
    assertThat(deliver()).isLessThan(400);

    outage();

    assertThat(deliver()).isLessThan(4_000);
  }

  @Test
  void aLongPathGetsMoreTurns() {
    world.net.latency((from, to, random) -> 100);
    addMembers(true);

    assertThat(
            world.runUntil(
                "all are ready", () -> world.members.stream().allMatch(member -> member.ready)))
        .isLessThan(6_000);
  }

  @Test
  void aMemberWithAnEventInHandKeepsRenewing() {
    keeper.ignores = Quiesce.class::isInstance;
    addMembers(true);
    SimMember busy = world.members.getLast();
    busy.minHandlerMs = 20_000;
    busy.maxHandlerMs = 20_001;
    world.run(5_000);
    publisher.publish(1);
    world.run(2_000);
    keeper.freeze();
    world.run(3_500);
    List<SimMember> senders = new ArrayList<>();
    for (SimMember member : world.members) {
      member.tamper =
          message -> {
            senders.add(member);
            return message;
          };
    }

    world.run(3_000);

    assertThat(Set.copyOf(senders)).contains(busy).hasSize(5);
  }

  @Test
  void membersOfADeletedTopicDoNotWait() {
    startIdle(true);
    long version = world.operator().find(DurableWorld.TOPIC).version();
    world.operator().perform(CatalogueRequest.delete(DurableWorld.TOPIC, version));

    world.run(60_000);

    assertThat(world.members).allMatch(member -> member.waiting.contains("does not exist"));
  }

  /**
   * Lets members that never get a response take all turns, and makes the last one wait.
   *
   * @param latePages takes the pages with events that are on their way to it
   */
  private SimMember stallWithoutTurns(List<Page> latePages) {
    keeper.ignores = Quiesce.class::isInstance;
    addMembers(true);
    world.run(5_000);
    world.members.subList(0, MEMBERS - 1).forEach(member -> member.mutedTo = peer -> true);
    world.run(4_000);
    SimMember last = world.members.getLast();
    last.ignores =
        message ->
            message instanceof Grant
                || (message instanceof Page page
                    && !page.batches().isEmpty()
                    && latePages.add(page));
    publisher.publish(1);
    world.run(3_000);
    last.ignores = message -> false;
    return last;
  }

  @Test
  void aCommitDoesNotWaitForATurn() {
    SimMember member = stallWithoutTurns(new ArrayList<>());

    member.command(new SubscriptionMember.Commit(7));

    assertThat(world.run(500).members.getLast().committedToken).isEqualTo(7);
  }

  @Test
  void anEventThatArrivesDuringTheWaitIsCommitted() {
    List<Page> latePages = new ArrayList<>();
    SimMember member = stallWithoutTurns(latePages);
    List<Heartbeat> heartbeats = new ArrayList<>();
    member.tamper =
        message -> {
          if (message instanceof Heartbeat heartbeat) {
            heartbeats.add(heartbeat);
          }
          return message;
        };
    world.run(200);
    assertThat(heartbeats).isEmpty();

    member.receive(keeper.id, latePages.getLast());
    world.run(2_500);

    assertThat(member.handled).hasSize(1);
    assertThat(heartbeats).anyMatch(heartbeat -> !heartbeat.offsets().isEmpty());
  }

  @Test
  void aWaitingMemberProbesASeedThatMayReplaceItsKeeper() {
    SimMember member = stallWithoutTurns(new ArrayList<>());
    List<DurableMessage> sent = new ArrayList<>();
    member.tamper =
        message -> {
          sent.add(message);
          return message;
        };

    world.addKeeper(keeper.dataCentre);
    world.run(5_000);

    assertThat(sent).isNotEmpty().allMatch(Describe.class::isInstance);
  }

  @Test
  void aCallThatEndsDuringTheWaitDoesNotHoldUpTheTrialsOfOthers() {
    keeper.ignores = Quiesce.class::isInstance;
    addMembers(true);
    SimMember member = world.members.getLast();
    var isCalling = new AtomicBoolean();
    member.trialLock =
        new TrialLock() {
          @Override
          public boolean tryBeginCall() {
            isCalling.set(true);
            return true;
          }

          @Override
          public void endCalls() {
            isCalling.set(false);
          }
        };
    member.minHandlerMs = 12_000;
    member.maxHandlerMs = 12_001;
    publisher.publish(1);
    world.run(5_000);
    member.kill();
    member.start();
    world.runUntil("it handles the event on probation", isCalling::get);

    keeper.freeze();
    world.run(15_000);

    assertThat(member.waiting).contains("queued behind");
    assertThat(isCalling).isFalse();
  }

  @Test
  void waitingNeverLosesAnEventOrGivesABucketTwoOwners() {
    SeedRunner.each(1, JoiningSimTest::assertSafeUnderOutages);
  }

  @Test
  @Tag("long")
  void waitingIsSafeInFurtherHistories() {
    SeedRunner.each(3, JoiningSimTest::assertSafeUnderOutages);
  }

  private static void assertSafeUnderOutages(long seed) {
    var own = DurableWorld.ordered(seed, 3);
    SimPublisher source = own.addPublisher();
    var shared = new JoinQueue();
    for (int i = 0; i < 8; i++) {
      own.addMember(member -> member.joins = shared);
    }
    own.run(5_000);
    for (int round = 0; round < 4; round++) {
      source.publish(20);
      own.run(own.random.nextInt(300));
      own.keepers.subList(own.random.nextInt(2), 3).forEach(SimKeeper::freeze);
      own.run(own.random.nextInt(2_000, 25_000));
      own.keepers.forEach(SimKeeper::thaw);
      own.run(own.random.nextInt(8_000));
    }
    Verdict verdict = own.settle();
    assertThat(verdict.lost()).isZero();
    assertThat(verdict.fenced()).isZero();
  }

  @Test
  void aWaitingMemberStopsWithoutItsTurn() {
    startIdle(true);
    slowDown();
    outage();
    SimMember last =
        world.members.reversed().stream()
            .filter(member -> member.waiting.contains("queued behind"))
            .findFirst()
            .orElseThrow();

    assertThat(last.stop()).isLessThan(5_000);
  }
}
