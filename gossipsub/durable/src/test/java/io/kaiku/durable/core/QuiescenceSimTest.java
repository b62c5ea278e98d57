package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesce;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Idle members run no step, and still react to everything as promptly as those that poll. */
class QuiescenceSimTest {
  /** The phases of the two kinds of heartbeats differ, and a declined renewal adds a round trip. */
  private static final long TOLERANCE_MS = 1_200;

  private DurableWorld world;
  private SimPublisher publisher;
  private SimMember member;

  private void start(DurableWorld started, boolean allowsQuiescence) {
    world = started;
    if (!allowsQuiescence) {
      world.keepers.forEach(keeper -> keeper.ignores = Quiesce.class::isInstance);
    }
    publisher = world.addPublisher();
    member = world.addMember();
    world.publishFor(1_000).settle();
    world.run(5_000);
  }

  private void start() {
    start(DurableWorld.ordered(1, 3), true);
    assertQuiescent();
  }

  private long steps() {
    return world.members.stream().mapToLong(one -> one.steps).sum();
  }

  private void assertQuiescent() {
    long before = steps();
    world.run(15_000);
    assertThat(steps()).isEqualTo(before);
  }

  /** Returns how long events of many buckets take to be handled. */
  private long deliver() {
    int expected = handled() + 40;
    publisher.publish(40);
    return world.runUntil("the events are handled", () -> handled() >= expected);
  }

  private int handled() {
    return world.members.stream().mapToInt(one -> one.handled.size()).sum();
  }

  @ParameterizedTest
  @CsvSource({"1", "3"})
  void anIdleMemberRunsNoStepAndKeepsItsLeases(int keepers) {
    start(DurableWorld.ordered(1, keepers), true);
    assertQuiescent();
    for (SimKeeper keeper : world.keepers) {
      assertThat(
              keeper.status().report().getSubscriptions(0).getDetails().getMembers(0).getBuckets())
          .isEqualTo(BucketOffsets.BUCKETS);
    }
    List<Claim> claims = new ArrayList<>();
    member.tamper =
        message -> {
          if (message instanceof Heartbeat heartbeat) {
            claims.addAll(heartbeat.claims());
          }
          return message;
        };
    assertThat(deliver()).isLessThanOrEqualTo(400);
    assertThat(world.settle().isExactlyOnce()).isTrue();
    assertThat(claims).isNotEmpty().allMatch(Claim::renewal);
    assertQuiescent();
  }

  enum Fault {
    MEMBER_KILLED,
    MEMBER_FROZEN,
    MEMBER_STOPPED,
    MEMBER_CUT_OFF,
    MEMBER_DEAF,
    KEEPER_KILLED,
    KEEPER_MUTE,
    PAGE_LOST
  }

  @ParameterizedTest
  @EnumSource(Fault.class)
  void failoverTakesNoLonger(Fault fault) {
    assertThat(failoverMs(fault, true))
        .isLessThanOrEqualTo(failoverMs(fault, false) + TOLERANCE_MS);
  }

  private long failoverMs(Fault fault, boolean allowsQuiescence) {
    start(DurableWorld.ordered(2, 3), allowsQuiescence);
    SimMember other = world.addMember();
    world.run(8_000);
    if (allowsQuiescence) {
      assertQuiescent();
    }
    switch (fault) {
      case MEMBER_KILLED -> other.kill();
      case MEMBER_FROZEN -> other.freeze();
      case MEMBER_STOPPED -> other.stop();
      case MEMBER_CUT_OFF -> world.partition(other);
      case MEMBER_DEAF -> other.ignores = message -> true;
      // This keeper is in the data centre of the other member, which reads from it.
      case KEEPER_KILLED -> world.keeper(1).kill();
      case KEEPER_MUTE -> world.keeper(1).mutedTo = other.id::equals;
      case PAGE_LOST -> {
        other.ignores = Page.class::isInstance;
        other.later(500, () -> other.ignores = message -> false);
      }
    }
    // An event would wake the survivor.
    long tookMs =
        fault.name().startsWith("MEMBER")
            ? world.runUntil("the survivor has all buckets", this::ownsAll)
            : 0;
    tookMs += deliver();
    other.thaw();
    assertThat(world.settle().isExactlyOnce()).isTrue();
    return tookMs;
  }

  private boolean ownsAll() {
    return world
        .keeper(0)
        .status()
        .report()
        .getSubscriptions(0)
        .getDetails()
        .getMembersList()
        .stream()
        .anyMatch(report -> report.getBuckets() == BucketOffsets.BUCKETS);
  }

  @ParameterizedTest
  @ValueSource(ints = {330})
  void theVoteOfADeadKeeperLeavesNoBucketWithoutAnOwner(int phaseMs) {
    start();
    SimMember other = world.addMember();
    world.run(8_000 + phaseMs);
    other.stop();
    world.keeper(2).kill();
    assertThat(world.runUntil("the survivor has all buckets", this::ownsAll)).isLessThan(5_000);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 660})
  @Tag("long")
  void noBucketIsLeftWithoutAnOwnerWheneverTheKeeperDies(int phaseMs) {
    theVoteOfADeadKeeperLeavesNoBucketWithoutAnOwner(phaseMs);
  }

  @Test
  void aKeeperWithAFailedStoreKeepsNoMemberAwake() {
    start();
    world.keeper(2).machine().abort();
    world.run(12_000);
    assertQuiescent();
  }

  @Test
  void aShortStallOfAllKeepersWakesNoMember() {
    start();
    long before = steps();
    world.keepers.forEach(SimKeeper::freeze);
    world.run(4_500).keepers.forEach(SimKeeper::thaw);
    world.run(10_000);
    assertThat(steps()).isEqualTo(before);
  }

  @Test
  void aNewKeeperIsIncluded() {
    start();
    SimKeeper added = world.addKeeper("ap");
    world
        .operator()
        .moveTo(SimOperator.planOf(List.of(world.keeper(0), world.keeper(1), added), ""));
    world.run(15_000);
    assertQuiescent();
    assertThat(added.status().report().getSubscriptions(0).getMembers()).isOne();
  }

  @Test
  void aNewMemberGetsItsShare() {
    start();
    SimMember other = world.addMember();
    world.run(2_500);
    assertThat(deliver()).isLessThanOrEqualTo(400);
    assertThat(other.handled).isNotEmpty();
  }

  @Test
  void aResetAndADeletionTakeEffect() {
    start();
    int before = handled();
    world.change(Kind.RESET, SubscriptionChange.BEGINNING);
    assertThat(world.run(3_000).members.getFirst().handled).hasSize(2 * before);
    world.run(5_000);
    assertQuiescent();
    world.change(Kind.DELETE, 0);
    world.run(1_500);
    assertThat(member.failure).contains("deleted");
  }

  @Test
  void aDeadLetterIsRetried() {
    start();
    member.isPoison = event -> true;
    publisher.publish(1);
    world.run(10_000);
    assertQuiescent();
    member.isPoison = event -> false;
    world.intervene(null, member.retries());
    world.run(2_500);
    assertThat(member.deadLetters).containsExactly(member.handled.getLast());
  }

  @Test
  void aMemberThatLosesItsRightEnds() {
    start();
    var access = new Manifest.Access(null, List.of(publisher.id), null);
    long version = world.operator().find(DurableWorld.TOPIC).version();
    world
        .operator()
        .perform(
            CatalogueRequest.change(
                DurableWorld.TOPIC, version, DurableWorld.specOf(DurableWorld.WEEK, access)));
    world.run(2_000);
    assertThat(member.failure).contains("the keepers refuse");
  }

  @Test
  void aMinorityMayBeAwayAndIsIncludedWhenItReturns() {
    start();
    world.keeper(0).freeze();
    world.run(12_000);
    assertQuiescent();
    world.keeper(0).thaw();
    world.run(12_000);
    assertQuiescent();
    assertThat(world.keeper(0).status().report().getSubscriptions(0).getMembers()).isOne();
  }

  @Test
  void oneKeeperThatIgnoresQuiescenceKeepsGettingHeartbeats() {
    start();
    world.keeper(2).kill();
    world.keeper(2).ignores = message -> message instanceof Quiesce || message instanceof Renew;
    world.run(10_000).keeper(2).start();
    assertThat(world.run(20_000).keeper(2).status().report().getSubscriptions(0).getMembers())
        .isOne();
  }

  @Test
  void aMemberOfSlowKeepersBecomesQuiescent() {
    start(DurableWorld.ordered(1, 1), false);
    world.net.latency((from, to, random) -> 700);
    world.run(5_000).keeper(0).ignores = message -> false;
    world.run(35_000);
    assertQuiescent();
  }

  @Test
  void quiescenceBeyondTheRetentionCountsAsReading() {
    var retention = new Manifest.Retention(120_000, Long.MAX_VALUE, false);
    start(new DurableWorld(1, 1, retention, Manifest.Access.OPEN), true);
    world.run(10_000);
    assertQuiescent();
    world.run(400_000);
    member.kill();
    member.start();
    deliver();
    assertThat(member.failure).isEmpty();
    assertThat(member.missed).isZero();
  }

  @Test
  void lostAndLateMessagesNeverGiveABucketTwoOwners() {
    SeedRunner.each(1, this::assertSafeUnderFaults);
  }

  @Test
  @Tag("long")
  void manyLostAndLateMessagesNeverGiveABucketTwoOwners() {
    SeedRunner.each(100, this::assertSafeUnderFaults);
  }

  private void assertSafeUnderFaults(long seed) {
    var own = DurableWorld.ordered(seed, seed % 4 == 0 ? 1 : 3);
    SimPublisher source = own.addPublisher();
    IntStream.range(0, 3).forEach(index -> own.addMember());
    own.run(10_000);
    long steps = own.members.getFirst().steps;
    assertThat(own.run(3_000).members.getFirst().steps).isEqualTo(steps);
    for (int round = 0; round < 6; round++) {
      // A member that has taken over from a silent one is on probation for a minute.
      own.run(own.random.nextBoolean() ? 70_000 : 6_000);
      SimProcess<?, ?, ?> victim =
          own.random.nextBoolean() ? own.any(own.members) : own.any(own.keepers);
      switch (own.random.nextInt(4)) {
        case 0 -> victim.freeze();
        case 1 -> victim.mutedTo = peer -> own.random.nextInt(4) > 0;
        case 2 -> victim.ignores = message -> own.random.nextInt(4) > 0;
        default -> victim.delayMs = message -> own.random.nextInt(12_000);
      }
      own.run(own.random.nextInt(14_000));
      source.publish(20);
      own.run(own.random.nextInt(14_000));
      victim.thaw();
      victim.mutedTo = peer -> false;
      victim.ignores = message -> false;
      victim.delayMs = message -> 0;
    }
    Verdict verdict = own.settle();
    assertThat(verdict.lost()).isZero();
    assertThat(verdict.fenced()).isZero();
  }

  /** The planted bug is a keeper that confirms renewals which it has not made. */
  @Test
  void theCheckerFindsAFalseRenewal() {
    start(DurableWorld.ordered(1, 1), true);
    member.tamper =
        message ->
            message instanceof Renew renew
                ? new Renew(renew.client(), renew.request(), List.of())
                : message;
    member.ignores = Page.class::isInstance;
    world.addMember();
    deliver();
    member.ignores = Grant.class::isInstance;
    member.command(new SubscriptionMember.WakeUp());
    assertThat(world.run(3_000).checker.verdict().fenced()).isPositive();
  }
}
