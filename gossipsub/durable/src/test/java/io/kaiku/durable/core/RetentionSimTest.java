package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import org.junit.jupiter.api.Test;

class RetentionSimTest {
  private static final long AGE_MS = 20_000;

  private static DurableWorld worldWith(
      int keepers, long maxAgeMs, long maxBytes, boolean discardsOldest) {
    return new DurableWorld(
        1,
        keepers,
        new Manifest.Retention(maxAgeMs, maxBytes, discardsOldest),
        Manifest.Access.OPEN);
  }

  @Test
  void aSubscriptionThatIsOvertakenLearnsExactlyWhatItHasMissed() {
    var world = worldWith(3, AGE_MS, Long.MAX_VALUE, false);
    SimPublisher publisher = world.addPublisher();
    SimMember member = world.addMember();
    world.publishFor(12_000).settle();
    member.stop();
    world.publishFor(25_000).keepers.forEach(keeper -> keeper.restart(keeper.manifest));
    member.start();

    assertThat(world.settle().lost()).isPositive().isEqualTo(member.missed);
    assertThat(member.handled.size() + member.missed).isEqualTo(publisher.stored);
  }

  @Test
  void aSubscriptionThatWasUnusedForTooLongFailsUntilItIsReset() {
    var world = worldWith(1, AGE_MS, Long.MAX_VALUE, false);
    world.addPublisher();
    SimMember member = world.addMember();
    world.run(2_000);
    member.stop();
    world.publishFor(1_000).run(4 * AGE_MS);
    member.start();
    world.run(2_000);
    assertThat(member.failure).contains("reset it");

    member.kill();
    world.change(Kind.RESET, SubscriptionChange.BEGINNING);
    member.start();
    world.publishFor(2_000).settle();
    assertThat(member.failure).isEmpty();
    assertThat(member.handled).isNotEmpty();
  }

  @Test
  void aMemberThatOnlyCatchesUpNowAndThenMissesNothingAndDoesNotExpire() {
    for (int keepers : new int[] {1, 3}) {
      var world = worldWith(keepers, AGE_MS, Long.MAX_VALUE, false);
      SimPublisher publisher = world.addPublisher();
      SimMember member = world.addMember();
      world.run(Leases.DURATION_MS);
      member.stop();
      for (int wake = 0; wake < 8; wake++) {
        world.publishFor(200).run(AGE_MS / 2);
        member.start();
        member.command(new SubscriptionMember.StopWhenCaughtUp());
        world.runUntil("it has caught up", () -> member.stopped || !member.failure.isEmpty());
        assertThat(member.failure).isEmpty();
        assertThat(member.handled).hasSize((int) publisher.stored);
        member.kill();
      }
    }
  }

  @Test
  void aKeeperThatReturnsAfterALongTimeDoesNotMakeMembersForgetALiveStream() {
    var world = worldWith(3, AGE_MS, Long.MAX_VALUE, false);
    world.addPublisher();
    SimMember member = world.addMember();
    world.publishFor(2_000).keeper(0).kill();
    world.publishFor(4 * AGE_MS).keeper(0).mutedTo = world.seeds()::contains;
    world.publishers.getFirst().mutedTo = world.keeper(0).id::equals;
    world.keeper(0).start();
    world.publishFor(5_000).keeper(0).mutedTo = peer -> false;

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.missed).isZero();
  }

  @Test
  void aNewSubscriptionHasNotMissedWhatExpiredBeforeIt() {
    var world = worldWith(1, AGE_MS, Long.MAX_VALUE, false);
    world.addPublisher();
    world.publishFor(2_000).run(AGE_MS + 3_000);
    SimMember member = world.addMember();

    assertThat(world.publishFor(1_000).settle().lost()).isPositive();
    assertThat(member.missed).isZero();
  }

  @Test
  void oneWrongClockDeletesNothing() {
    var world = new DurableWorld(1, 3);
    world.addPublisher();
    world.publishFor(2_000);
    for (SimKeeper keeper : world.keepers) {
      keeper.clockErrorMs = 365 * 86_400_000L;
      world.publishFor(3_000);
      keeper.clockErrorMs = 0;
      world.publishFor(3_000);
    }

    world.settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void restartsOfPublishersLeaveNoEntriesBehind() {
    var world = worldWith(3, AGE_MS, Long.MAX_VALUE, false);
    SimPublisher publisher = world.addPublisher();
    SimMember member = world.addMember();
    world.run(Leases.DURATION_MS);
    for (int i = 0; i < 30; i++) {
      world.publishFor(600).run(200);
      publisher.kill();
      publisher.start();
    }
    assertThat(world.keeper(0).status().report().getStreams()).isEqualTo(1);

    world.run(5 * AGE_MS);
    assertThat(world.keepers)
        .extracting(SimKeeper::status)
        .allMatch(
            status ->
                status.report().getStreams() <= 1
                    && status.report().getHeld() == 0
                    && status.report().getSubscriptionsList().getFirst().getStreams() <= 1);
    assertThat(world.publishFor(1_000).settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.missed).isZero();
  }

  @Test
  void aPublisherThatWasIdleForLongerThanItsStreamIsRememberedGoesOn() {
    var world = worldWith(1, AGE_MS, Long.MAX_VALUE, false);
    world.addPublisher();
    SimMember member = world.addMember();
    world.publishFor(1_000).run(5 * AGE_MS).publishFor(1_000);

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.missed).isZero();
  }

  @Test
  void theSizeLimitRefusesNewEvents() {
    var world = worldWith(1, DurableWorld.WEEK.maxAgeMs(), 30_000, false);
    SimPublisher publisher = world.addPublisher();
    publisher.paddingBytes = 1_000;
    world.publishFor(10_000).settle();

    assertThat(publisher.notStored).isNotEmpty().allMatch(cause -> cause.contains("size limit"));
    assertThat(world.keeper(0).status().report().getBytes()).isLessThan(40_000);
    world.assertEachKeeperHasEverything();
  }

  @Test
  void theSizeLimitCanDiscardTheOldestEventsInstead() {
    var world = worldWith(3, DurableWorld.WEEK.maxAgeMs(), 60_000, true);
    SimPublisher publisher = world.addPublisher();
    publisher.paddingBytes = 200;
    world.publishFor(40_000).settle();

    assertThat(publisher.notStored).isEmpty();
    assertThat(world.keepers).allMatch(keeper -> keeper.status().report().getBytes() <= 60_000);
    assertThat(world.replay(SubscriptionChange.BEGINNING))
        .hasSizeBetween(50, (int) publisher.stored - 50)
        .last()
        .extracting(Event::number)
        .isEqualTo(publisher.stored);
  }

  @Test
  void aSizeLimitBelowTheSegmentSizeKeepsMostOfItsEvents() {
    var world = worldWith(3, DurableWorld.WEEK.maxAgeMs(), 8_000, true);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(5_000).settle();

    for (int i = 0; i < 8; i++) {
      world.publishFor(500).settle();
      assertThat(world.keepers)
          .allSatisfy(
              keeper -> assertThat(keeper.status().report().getBytes()).isBetween(5_000L, 8_000L));
    }
    assertThat(world.replay(SubscriptionChange.BEGINNING))
        .hasSizeLessThan((int) publisher.stored)
        .last()
        .extracting(Event::number)
        .isEqualTo(publisher.stored);
  }

  @Test
  void discardingKeepsUpWithAPublisherThatFillsTheTopicEverySecond() {
    var world = worldWith(3, DurableWorld.WEEK.maxAgeMs(), 20_000, true);
    world.addPublisher().paddingBytes = 2_000;
    world.publishFor(20_000).run(4_000);

    assertThat(world.keepers)
        .allSatisfy(
            keeper -> assertThat(keeper.status().report().getBytes()).isBetween(10_000L, 20_000L));
  }
}
