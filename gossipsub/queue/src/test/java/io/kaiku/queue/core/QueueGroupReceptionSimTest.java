package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.queue.core.QueueGroupSimulation.Node;
import io.kaiku.simkit.QueueGroupHistoryChecker.Verdict;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Groups whose members have not all received the same events. */
class QueueGroupReceptionSimTest {
  private final QueueGroupSimulation group = new QueueGroupSimulation(1);

  @Test
  void aMemberThatReceivesNothingLosesItsShareUntilItDoes() {
    group.eventsPerStep = 0;
    Node first = group.join();
    Node cutOff = group.run(1_000).join();
    cutOff.cutOffFrom = Set.of(0, 1, 2);
    group.run(65_000).eventsPerStep = 1;

    assertThat(group.run(4_000).finish()).matches(Verdict::isExactlyOnce);
    assertThat(first.notices).containsOnlyOnce(QueueGroupNotice.Kind.STALLED);

    cutOff.cutOffFrom = Set.of();
    group.eventsPerStep = 1;
    assertThat(group.run(2_000).finish()).matches(Verdict::isExactlyOnce);
    assertThat(first.member.buckets()).isEqualTo(32);
  }

  @Test
  void membersThatLoseDifferentPublishersTakeTurns() {
    Node first = group.join();
    Node second = group.join();
    group.run(2_000);
    first.cutOffFrom = Set.of(0);
    second.cutOffFrom = Set.of(1);

    assertThat(group.run(6_000).finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aLeavingMemberHandlesTheEventsThatTheirOwnerLacks() {
    Node leaving = group.join();
    Node cutOff = group.join();
    group.run(2_000);
    cutOff.cutOffFrom = Set.of(0);
    group.run(1_000).eventsPerStep = 0;
    group.run(100);

    leaving.leave();

    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
    assertThat(leaving.running).isFalse();
  }

  @Test
  void theBacklogThatOnlyACrashedMemberHadIsReportedOnce() {
    group.maxHandlerMs = 400;
    Node first = group.join();
    group.run(3_000).eventsPerStep = 0;
    Node second = group.run(100).join();
    Node third = group.run(100).join();
    group.run(2_000);

    first.running = false;
    Verdict verdict = group.finish();
    assertThat(verdict.unhandled()).isGreaterThan(500);
    assertThat(second.missed).isBetween(verdict.unhandled(), verdict.published());

    second.running = false;
    group.finish();
    assertThat(third.missed).isZero();
  }

  @Test
  void aCrashWithoutABacklogReportsNothing() {
    Node first = group.join();
    group.run(1_000).finish();
    Node second = group.join();
    group.run(1_000);

    first.running = false;

    assertThat(group.finish()).matches(Verdict::isExactlyOnce);
    assertThat(second.missed).isZero();
  }
}
