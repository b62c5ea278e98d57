package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The status of a group names each member that could not stand in for another. */
class GroupStatusSimTest {
  private final DurableWorld world = DurableWorld.ordered(1, 3);
  private final SimPublisher publisher = world.addPublisher();

  @Test
  void aBusyGroupIsHealthyAtEveryMoment() {
    publisher.publishEvery(20);
    world.run(1_000);
    for (int i = 0; i < 100; i++) {
      for (SimKeeper keeper : world.run(70).keepers) {
        assertThat(keeper.groupStatus().progress()).isEmpty();
        assertThat(keeper.groupStatus().members()).allMatch(member -> member.problem().isEmpty());
      }
    }
  }

  @Test
  void everyKeeperNamesEachMemberThatIsBehind() {
    List<SimKeeper> behind = world.run(1_000).followers();
    behind.forEach(keeper -> keeper.isLogStalled = true);
    publisher.store(5);
    world.run(4_000);

    for (SimKeeper reporter : world.keepers) {
      assertThat(reporter.groupStatus().progress()).contains("is behind");
      behind.forEach(keeper -> assertThat(problemOf(keeper, reporter)).contains("is behind"));
    }

    behind.forEach(keeper -> keeper.isLogStalled = false);
    assertThat(world.run(2_000).awaitLeader().groupStatus().progress()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void withoutAMajorityOfVotesItNamesTheMemberToForce(boolean losesStores) {
    publisher.store(5);
    SimKeeper survivor = world.run(2_000).awaitLeader();
    List<SimKeeper> damaged = world.followers();
    world.keepers.forEach(SimKeeper::kill);
    damaged.forEach(losesStores ? SimKeeper::wipe : keeper -> keeper.logFiles = null);
    world.keepers.forEach(SimKeeper::start);
    world.run(6_000);

    for (SimKeeper reporter : losesStores ? List.of(survivor) : world.keepers) {
      assertThat(reporter.groupStatus().progress())
          .contains("no majority can form", "kaiku group force", survivor.id.toString());
      damaged.forEach(keeper -> assertThat(problemOf(keeper, reporter)).contains("no vote"));
    }

    damaged.forEach(SimKeeper::wipe);
    survivor.force();
    survivor.start();
    world.run(6_000).assertComplete(survivor);
  }

  @Test
  void itNamesNoMemberToForceIfTheIntactLogMayBeBehind() {
    SimKeeper intact = world.followers().getFirst();
    intact.kill();
    publisher.store(5);
    world
        .run(2_000)
        .running()
        .forEach(
            keeper -> {
              keeper.kill();
              keeper.logFiles = null;
            });
    world.keepers.forEach(SimKeeper::start);
    world.run(6_000);

    assertThat(intact.groupStatus().progress()).contains("kaiku group force on each");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void itDoesNotAdviseForceWhileAMemberMayReturnWithItsLog(int lostLogs) {
    publisher.store(5);
    world.run(2_000).keepers.forEach(SimKeeper::kill);
    List<SimKeeper> present = world.keepers.subList(1, 3);
    present.stream().limit(lostLogs).forEach(keeper -> keeper.logFiles = null);
    present.forEach(SimKeeper::start);
    world.run(6_000);

    assertThat(present)
        .allSatisfy(
            reporter ->
                assertThat(reporter.groupStatus().progress())
                    .contains("start " + world.keeper(0).id)
                    .doesNotContain("force"));
  }

  @ParameterizedTest
  @CsvSource({"0, -10", "1, 10"})
  void aWrongClockIsNamedAndStopsNothingWhileAnotherKeeperIsDown(int index, long minutes) {
    SimKeeper wrong = world.keeper(index);
    publisher.store(1);
    wrong.clockErrorMs = minutes * 60_000;
    world.run(2_000).keeper(2).kill();
    world.run(360_000);

    publisher.store(1);
    for (SimKeeper reporter : world.running()) {
      assertThat(problemOf(wrong, reporter))
          .contains(Math.abs(minutes) + " min " + (minutes < 0 ? "behind" : "ahead"));
      assertThat(problemOf(world.keeper(1 - index), reporter)).isEmpty();
    }
    assertThat(wrong.warnings()).anyMatch(text -> text.contains("check the clocks"));
  }

  @ParameterizedTest
  @CsvSource({"0, 10", "1, -10", "1, -100000"})
  @Tag("long")
  void anyWrongClockIsNamedAndStopsNothing(int index, long minutes) {
    aWrongClockIsNamedAndStopsNothingWhileAnotherKeeperIsDown(index, minutes);
  }

  private static String problemOf(SimKeeper keeper, SimKeeper reporter) {
    return reporter.groupStatus().members().stream()
        .filter(member -> member.peer().equals(keeper.id))
        .findFirst()
        .orElseThrow()
        .problem();
  }
}
