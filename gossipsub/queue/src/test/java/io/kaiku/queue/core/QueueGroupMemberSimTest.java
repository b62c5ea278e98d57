package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.queue.core.QueueGroupSimulation.Node;
import io.kaiku.simkit.QueueGroupHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QueueGroupMemberSimTest {
  private static final int SEEDS = 3;

  private static QueueGroupSimulation threeMembers(long seed) {
    var group = new QueueGroupSimulation(seed);
    IntStream.range(0, 3).forEach(i -> group.join());
    return group.run(2_000);
  }

  @Test
  void membersThatStartTogetherShareTheEventsEqually() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          QueueGroupSimulation group = threeMembers(seed).run(3_000);

          assertThat(group.nodes)
              .allMatch(node -> node.member.buckets() >= 21 && node.handled > 200);
          assertThat(group.finish()).matches(Verdict::isExactlyOnce);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRollingRestartRepeatsAndLosesNothing(boolean closesSubscription) {
    SeedRunner.each(
        SEEDS,
        seed -> {
          QueueGroupSimulation group = threeMembers(seed);
          for (Node old : List.copyOf(group.nodes)) {
            if (closesSubscription) {
              old.closeSubscription();
            } else {
              old.leave();
            }
            assertThat(group.runUntil(() -> !old.running)).isLessThan(1_000);
            group.run(group.random.nextInt(1_000)).join();
            group.run(200 + group.random.nextInt(1_000));
          }

          assertThat(group.finish()).matches(Verdict::isExactlyOnce);
        });
  }

  @Test
  void aMemberKnowsMoreOthersThanThereAreBuckets() {
    var group = new QueueGroupSimulation(1);
    group.eventsPerStep = 0;
    Node first = group.join();
    group.connected = (one, other) -> one.equals(first) || other.equals(first);
    IntStream.range(0, Buckets.COUNT + 2).forEach(i -> group.join());

    group.run(100);

    assertThat(first.notices).isEmpty();
  }

  @Test
  @Tag("long")
  void membersBeyondTheNumberOfBucketsStandBy() {
    var group = new QueueGroupSimulation(1);
    group.eventsPerStep = 1;
    for (int i = 0; i < Buckets.COUNT + 2; i++) {
      group.join();
    }
    group.run(2_000);

    assertThat(group.nodes).allMatch(node -> node.member.buckets() <= 1 && node.notices.isEmpty());
    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aLeavingMemberPassesItsBacklogToTheMemberThatHasIt() {
    var group = new QueueGroupSimulation(1);
    group.maxHandlerMs = 200;
    Node leaving = group.join();
    group.join();
    group.run(10_000).join();
    group.run(1_000);
    assertThat(leaving.member.unfinished()).isGreaterThan(300);

    leaving.leave();

    assertThat(group.runUntil(() -> !leaving.running)).isLessThan(1_500);
    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aLeavingMemberWaitsForOneThatHasNotAnsweredYet() {
    var group = new QueueGroupSimulation(1);
    Node leaving = group.join();
    group.run(2_000).connected = (from, to) -> false;
    group.join();
    group.run(200);

    leaving.leave();
    group.run(1_000).connected = (from, to) -> true;

    group.runUntil(() -> !leaving.running);
    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aMemberThatStartsSlowlyWaitsForThoseThatItHasJustFound() {
    QueueGroupSimulation group = threeMembers(1);
    Node slow = group.join();
    slow.delayLookup(4_000);
    group.connected = (from, to) -> !from.equals(slow) && !to.equals(slow);
    group.run(5_000).connected = (from, to) -> true;

    assertThat(group.run(2_000).finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void membersThatStopTogetherDoNotRepeatEachOthersLastEvents() {
    SeedRunner.each(
        20,
        seed -> {
          QueueGroupSimulation group = threeMembers(seed);
          group.maxHandlerMs = 6_000;
          group.run(100).eventsPerStep = 0;
          group.run(50).nodes.forEach(Node::leave);

          group.runUntil(() -> group.nodes.stream().noneMatch(node -> node.running));
          assertThat(group.finish()).matches(Verdict::isExactlyOnce);
        });
  }

  @Test
  void theShareOfAKilledMemberMovesWithinFiveSeconds() {
    SeedRunner.each(
        2 * SEEDS,
        seed -> {
          QueueGroupSimulation group = threeMembers(seed);
          group.nodes.get((int) seed % 3).running = false;

          assertThat(
                  group.runUntil(
                      () ->
                          group.nodes.stream()
                              .filter(node -> node.running)
                              .allMatch(node -> node.member.buckets() == 32)))
              .isLessThan(5_000);
          Verdict verdict = group.finish();
          assertThat(verdict).matches(Verdict::isAtLeastOnce);
          assertThat(verdict.repeated()).isLessThan(100);
        });
  }

  @Test
  void anOverloadedMemberFinishesWhatANewOneHasNotReceived() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var group = new QueueGroupSimulation(seed);
          group.maxHandlerMs = 60;
          Node first = group.join();
          first.lagMs = 1_500;
          group.run(6_000);
          Node second = group.join();
          group.run(15_000);

          assertThat(second.member.buckets()).isEqualTo(32);
          assertThat(group.finish()).matches(Verdict::isExactlyOnce);
        });
  }

  @Test
  void aFormerOwnerHandlesTheLateEventsThatItsSuccessorHasNeverReceived() {
    var group = new QueueGroupSimulation(1);
    group.join().lagMs = 3_000;
    group.run(1_000).join();

    Verdict verdict = group.run(5_000).finish();
    assertThat(verdict.unhandled() + verdict.repeated()).isZero();
  }

  @Test
  void inAPartitionEachSideHandlesEverythingAndThenOnlyOneAgain() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          QueueGroupSimulation group = threeMembers(seed);
          Node alone = group.nodes.get((int) seed % 3);
          group.connected = (from, to) -> !from.equals(alone) && !to.equals(alone);
          group.run(6_000);
          assertThat(alone.member.buckets()).isEqualTo(64);

          group.connected = (from, to) -> true;
          long repeated = group.run(3_000).checker.verdict().repeated();
          assertThat(repeated).isGreaterThan(1_000);
          assertThat(group.run(2_000).finish())
              .matches(verdict -> verdict.unhandled() == 0 && verdict.repeated() == repeated);
        });
  }

  @Test
  void aFrozenMemberDoesNotTakeTheOthersForSilent() {
    QueueGroupSimulation group = threeMembers(1);
    group.nodes.forEach(node -> node.frozen = true);
    group.run(10_000).nodes.forEach(node -> node.frozen = false);

    assertThat(group.run(1_000).finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aFullBacklogReportsExactlyWhatItEvicts() {
    var group = new QueueGroupSimulation(1);
    group.backlogBytes = 50_000;
    group.maxHandlerMs = 200;
    Node only = group.join();

    Verdict verdict = group.run(5_000).finish();
    assertThat(verdict.unhandled()).isPositive().isEqualTo(only.missed);
    assertThat(verdict.repeated() + verdict.reordered()).isZero();
  }

  @Test
  void silentStreamsAreForgottenByAllMembers() {
    QueueGroupSimulation group = threeMembers(1);
    group.finish();
    IntStream.range(0, 30).forEach(i -> group.skip(QueueGroupStreams.TTL_MS / 30).run(1_000));

    assertThat(group.nodes).allMatch(node -> node.member.status(node.peer, 0).streams().isEmpty());
  }

  @Test
  void randomJoinsLeavesAndCrashes() {
    SeedRunner.each(10, QueueGroupMemberSimTest::churn);
  }

  @Test
  @Tag("long")
  void manyRandomJoinsLeavesAndCrashes() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 1_000), QueueGroupMemberSimTest::churn);
  }

  /** Odd seeds have crashes, which may repeat events. Most seeds have failing calls. */
  private static void churn(long seed) {
    var group = new QueueGroupSimulation(seed);
    if (seed % 3 != 0) {
      group.policy = new QueuePolicy(200, 1 + group.random.nextInt(3), 0, 1_000, 5, 0);
      group.maxHandlerMs = 60;
      // A leaving member reports an event as missed whose back-off outlasts its grace.
      Map<QueueGroupSimulation.Event, Integer> failures = new HashMap<>();
      group.fails =
          event ->
              event.key().hashCode() % 4 == 0
                  && group.random.nextInt(3) == 0
                  && failures.merge(event, 1, Integer::sum) <= 5;
    }
    IntStream.range(0, 3).forEach(i -> group.join());
    group.run(2_000);
    boolean crashes = seed % 2 == 1;
    for (int i = 0; i < 12; i++) {
      List<Node> staying =
          group.nodes.stream().filter(node -> node.running && node.staying).toList();
      Node chosen = staying.get(group.random.nextInt(staying.size()));
      int action = staying.size() < 3 ? 0 : group.random.nextInt(crashes ? 4 : 3);
      switch (action) {
        case 0 -> group.join().lagMs = group.random.nextInt(150);
        case 1, 2 -> chosen.leave();
        default -> {
          group.run(1_000);
          chosen.running = false;
          group.run(4_500);
        }
      }
      group.run(group.random.nextInt(4) == 0 ? 0 : group.random.nextInt(1_500));
    }

    Verdict verdict = group.finish();
    assertThat(verdict).matches(crashes ? Verdict::isAtLeastOnce : Verdict::isExactlyOnce);
    assertThat(group.nodes).noneMatch(node -> node.running && !node.staying);
  }
}
