package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.queue.core.QueueGroupSimulation.Node;
import io.kaiku.simkit.QueueGroupHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Groups whose members filter by different subjects. */
class QueueGroupFilterSimTest {
  private final QueueGroupSimulation group = new QueueGroupSimulation(1);

  @ParameterizedTest
  @CsvSource({"a, a b", "a b, a", "a b, a c", "a, b"})
  void aRollingChangeHandlesEachEventOnceAndInOrder(String before, String after) {
    String[] from = before.split(" ", -1);
    String[] to = after.split(" ", -1);
    group.eventsPerStep = 1;
    group.subjects = List.of(from);
    List<Node> old = List.of(group.join(from), group.join(from));
    group.run(1_000).join(to);
    group.run(300).subjects = Stream.concat(Stream.of(from), Stream.of(to)).toList();
    group.run(1_000);
    old.getFirst().leave();
    group.run(500).join(to);
    group.run(1_000).subjects = List.of(to);
    group.run(50);
    old.getLast().leave();

    assertThat(group.run(1_000).finish()).matches(Verdict::isExactlyOnce);
    assertThat(group.nodes).allMatch(node -> node.missed == 0);
    assertThat(group.nodes.stream().filter(node -> node.running).map(node -> node.member.buckets()))
        .containsExactly(32, 32);
  }

  @Test
  void eventsThatWereSkippedBeforeTheNewMembersWereKnownAreHandledOnce() {
    group.join("placed");
    group.join("placed");
    group.run(2_000);
    List<Node> added = List.of(group.join("placed", "refunded"), group.join("placed", "refunded"));
    group.connected = (from, to) -> !added.contains(from) && !added.contains(to);
    group.subjects = List.of("placed", "refunded");
    group.run(1_000).connected = (from, to) -> true;

    Verdict verdict = group.run(1_000).finish();
    assertThat(verdict.unhandled()).isZero();
    assertThat(verdict.repeated()).isZero();
  }

  @Test
  void membersThatInterleaveTheStreamsDifferentlyDoNotWaitForEachOther() {
    group.eventsPerStep = 0;
    group.join("a");
    group.join("b");
    group.run(1_000).subjects = List.of("a", "b");
    group.eventsPerStep = 200;

    assertThat(group.run(QueueGroupSimulation.STEP_MS).finish()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void longFiltersAreExchanged() {
    String padding = "x".repeat(5_000);
    group.eventsPerStep = 1;
    group.subjects = List.of("a", "b");
    Node first = group.join("a", padding);
    group.join("b", padding);

    assertThat(group.run(1_000).finish()).matches(Verdict::isExactlyOnce);
    assertThat(first.notices).containsExactly(QueueGroupNotice.Kind.OTHER_SUBJECTS);
  }

  @Test
  void theLoadIsSharedWhileAllEventsMatchAllFilters() {
    group.join("placed");
    group.join("placed", "refunded");

    assertThat(group.run(2_000).nodes).allMatch(node -> node.member.buckets() == 32);
  }

  @Test
  void eventsThatOnlyACrashedMemberWantedAreReported() {
    Node narrow = group.join("placed");
    Node wide = group.join("placed", "refunded");
    group.run(1_000).subjects = List.of("placed", "refunded");
    group.run(1_000);
    wide.running = false;

    Verdict verdict = group.run(1_000).finish();
    assertThat(verdict.unhandled()).isPositive();
    assertThat(narrow.missed).isBetween(verdict.unhandled(), 2 * verdict.unhandled());
  }

  @Test
  void eventsThatNoMemberWantsDoNotFillTheBacklog() {
    group.backlogBytes = 100_000;
    group.maxHandlerMs = 1_000;
    Node only = group.join("placed");
    long wanted = group.run(500).checker.verdict().published();
    group.subjects = List.of("viewed");
    group.eventsPerStep = 30;

    group.run(2_000).finish();
    assertThat(only.handled).isEqualTo(wanted);
    assertThat(only.missed).isZero();
  }

  @Test
  void randomFiltersJoinAndLeave() {
    SeedRunner.each(2, QueueGroupFilterSimTest::churn);
  }

  @Test
  @Tag("long")
  void manyRandomFiltersJoinAndLeave() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 200), QueueGroupFilterSimTest::churn);
  }

  /** Publishes the subjects of the staying members, from the moment at which a member starts. */
  private static void churn(long seed) {
    List<String> filters = List.of("a", "b", "a b", "a c", "a b c");
    var group = new QueueGroupSimulation(seed);
    group.eventsPerStep = 1;
    group.maxHandlerMs = seed % 2 == 0 ? 10 : 100;
    if (seed % 3 != 0) {
      group.policy = new QueuePolicy(100, 1_000, 5);
      group.fails = event -> group.random.nextInt(5) == 0;
    }
    for (int i = 0; i < 8; i++) {
      List<Node> staying = group.nodes.stream().filter(node -> node.staying).toList();
      if (staying.size() < 3 || group.random.nextInt(3) == 0) {
        group.join(filters.get(group.random.nextInt(filters.size())).split(" ", -1)).lagMs =
            group.random.nextInt(150);
        publishWhatIsWanted(group);
      } else {
        Node chosen = staying.get(group.random.nextInt(staying.size()));
        chosen.staying = false;
        publishWhatIsWanted(group);
        group.run(200);
        chosen.leave();
      }
      group.run(100 + group.random.nextInt(1_000));
    }

    assertThat(group.finish()).matches(verdict -> verdict.unhandled() + verdict.repeated() == 0);
    assertThat(group.nodes).allMatch(node -> node.running == node.staying && node.missed == 0);
  }

  private static void publishWhatIsWanted(QueueGroupSimulation group) {
    group.subjects =
        Stream.of("a", "b", "c")
            .filter(
                subject ->
                    group.nodes.stream()
                        .anyMatch(node -> node.staying && node.filter.test(subject)))
            .toList();
  }
}
