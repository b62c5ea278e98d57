package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.queue.core.QueueGroupSimulation.Node;
import io.kaiku.queue.core.ShareLimit.WhenFull;
import io.kaiku.simkit.QueueGroupHistoryChecker.Verdict;
import io.kaiku.simkit.SimPeer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Groups whose handlers run concurrently, fail, hang or fall behind. */
class QueueGroupHandlerSimTest {
  private final QueueGroupSimulation group = new QueueGroupSimulation(1);

  private void failOneKeyInTen() {
    group.policy = new QueuePolicy(8, QueuePolicy.UNLIMITED, 10);
    group.fails = event -> event.key().endsWith("7");
  }

  @Test
  void aBucketMovesWhileItsKeysAreFailingAndNothingIsRepeated() {
    failOneKeyInTen();
    Node leaving = group.join();
    Node staying = group.join();
    group.run(3_000);

    leaving.leave();

    assertThat(group.runUntil(() -> !leaving.running)).isLessThan(500);
    assertThat(staying.member.unfinished()).isBetween(50, 150);
    group.fails = event -> false;
    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aCrashDoesNotRepeatTheEventsThatHaveOvertakenAFailingKey() {
    failOneKeyInTen();
    Node crashing = group.join();
    group.join();
    group.run(2_000).eventsPerStep = 0;
    group.run(1_000).fails = event -> false;

    crashing.running = false;

    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aClosingMemberDropsOnlyTheFailingEventsThatItsSuccessorLacks() {
    failOneKeyInTen();
    Node leaving = group.join();
    group.run(1_000).eventsPerStep = 0;
    group.run(100).join();
    int lacking = leaving.member.unfinished();
    group.eventsPerStep = 3;
    group.run(1_000).eventsPerStep = 0;

    leaving.leave();

    group.runUntil(() -> !leaving.running);
    group.fails = event -> false;
    assertThat(group.finish().unhandled()).isEqualTo(lacking).isEqualTo(leaving.missed);
  }

  @Test
  void anUnknownPeerLearnsOfOpenEventsAtOnce() {
    failOneKeyInTen();
    Node first = group.join();
    Node second = group.join();
    group.run(2_000);

    assertThat(first.member.status(SimPeer.numbered(9), 0).ahead())
        .isNotEmpty()
        .isEqualTo(first.member.status(second.peer, 0).ahead());
  }

  @Test
  void aBucketWithMoreOpenEventsThanAStatusHoldsCatchesUpBeforeItMoves() {
    Node owner = leaveWithTooManyOpenEvents();

    group.run(300).fails = event -> false;

    assertThat(owner.member.buckets()).isOne();
    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
    assertThat(owner.running).isFalse();
  }

  @Test
  void aBucketThatCannotCatchUpMovesWithoutALoss() {
    Node owner = leaveWithTooManyOpenEvents();

    group.runUntil(() -> !owner.running);

    group.fails = event -> false;
    assertThat(group.finish()).matches(Verdict::isAtLeastOnce);
  }

  private Node leaveWithTooManyOpenEvents() {
    group.policy = new QueuePolicy(8, 50, 0, 20, 10, 0);
    group.eventsPerStep = 0;
    group.keys = 1;
    group.fails = event -> !event.key().isEmpty();
    group.join();
    group.join();
    group.run(1_000).eventsPerStep = 600;
    group.run(100).eventsPerStep = 0;
    Node owner =
        group.run(600).nodes.stream()
            .filter(node -> node.member.unfinished() > QueueGroupStatus.MAX_OPEN)
            .findAny()
            .orElseThrow();
    owner.leave();
    return owner;
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 500})
  void theLastMemberHasOneGraceForAllItsEventsInAnOutage(int backoffMs) {
    group.policy = new QueuePolicy(200, QueuePolicy.UNLIMITED, backoffMs);
    group.minHandlerMs = 50;
    group.maxHandlerMs = 60;
    group.keys = 100_000;
    group.eventsPerStep = 40;
    group.fails = event -> true;
    Node only = group.join();
    group.run(1_000).eventsPerStep = 0;
    group.run(100);

    only.leave();

    assertThat(group.runUntil(() -> !only.running)).isLessThan(5_500);
    assertThat(only.missed).isEqualTo(4_000);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 8})
  void aCallThatFailsAfterAnotherMemberHasHandledItsEventsIsNotRepeated(int maxBatch) {
    group.policy = new QueuePolicy(2, maxBatch, 0, QueuePolicy.UNLIMITED, 0, 100);
    group.maxHandlerMs = 80;
    Node stuck = group.join();
    group.join();
    group.run(1_000).maxHandlerMs = 10;
    stuck.hangs = true;
    group.run(100).eventsPerStep = 0;
    group.run(8_000);
    assertThat(stuck.member.buckets()).isZero();
    stuck.recoverOneCall();
    group.runUntil(() -> stuck.member.buckets() == 32);

    stuck.recover();

    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void theLastMemberReportsTheEventsThatItWouldRetryForEverAndLeaves() {
    failOneKeyInTen();
    Node only = group.join();
    group.run(1_000).eventsPerStep = 0;
    group.run(100);

    only.leave();

    assertThat(group.runUntil(() -> !only.running)).isLessThan(3_500);
    assertThat(group.checker.verdict().unhandled()).isPositive().isEqualTo(only.missed);
  }

  @Test
  void aStuckMemberGivesItsShareUpUntilItRecovers() {
    group.policy = new QueuePolicy(2, 1, 0, QueuePolicy.UNLIMITED, 10, 100);
    group.eventsPerStep = 1;
    Node stuck = group.join();
    Node healthy = group.join();
    group.run(1_000);

    stuck.hangs = true;
    group.run(6_000);
    IntStream.range(0, 20)
        .forEach(
            i -> {
              group.run(50);
              assertThat(healthy.member.buckets()).isEqualTo(64);
            });

    stuck.recover();
    assertThat(group.run(1_000).finish()).matches(Verdict::isExactlyOnce);
    assertThat(stuck.member.buckets()).isEqualTo(32);
  }

  @ParameterizedTest
  @EnumSource(names = {"DROP_OLDEST", "DROP_NEWEST"})
  void aFullBufferDropsAndCountsOnlyEventsOfTheOwnShare(WhenFull whenFull) {
    Node small = joinWithSmallBuffer(whenFull);

    assertThat(small.member.counts().waiting()).isBetween(1, 10);
    assertThat(group.finish().unhandled()).isPositive().isEqualTo(small.missed);
    assertThat(small.member.counts())
        .isEqualTo(new QueueGroupMember.ShareCounts(small.handled, small.missed, 0, 0));
  }

  @Test
  void aMemberThatOverflowsLeavesWithoutALoss() {
    Node small = joinWithSmallBuffer(WhenFull.FAIL);

    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
    assertThat(small).matches(node -> node.overflowed && !node.running);
  }

  private Node joinWithSmallBuffer(WhenFull whenFull) {
    group.eventsPerStep = 0;
    group.maxHandlerMs = 300;
    group.join();
    group.limit = new ShareLimit(whenFull, 10, 1 << 20);
    Node small = group.join();
    group.run(1_000).eventsPerStep = 3;
    group.run(1_000);
    return small;
  }

  @Test
  void theBacklogOfACrashedMemberDoesNotOverflowTheBufferOfItsSuccessor() {
    group.limit = new ShareLimit(WhenFull.FAIL, 100, 1 << 20);
    Node crashing = group.join();
    Node successor = group.join();
    group.run(1_000).eventsPerStep = 2;

    crashing.running = false;

    assertThat(group.run(4_500).finish()).matches(Verdict::isAtLeastOnce);
    assertThat(successor.overflowed).isFalse();
  }
}
