package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupPlan;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each keeper fails, or loses its disk, at each stage of each change of the members. */
class MemberChangeSimTest {
  /** Longer than any of the changes takes. */
  private static final int CHANGE_MS = 8_000;

  enum Change {
    GROW_TO_THREE(1, 2, 0),
    GROW_TO_FIVE(3, 2, 0),
    REPLACE_RUNNING(3, 1, 1),
    REPLACE_DEAD(3, 1, 1),
    SHRINK_TO_THREE(5, 0, 2);

    final int before;
    final int added;
    final int removed;

    Change(int before, int added, int removed) {
      this.before = before;
      this.added = added;
      this.removed = removed;
    }
  }

  @ParameterizedTest
  @EnumSource
  void theLastKeeperMayFail(Change change) {
    for (int afterMs = 0; afterMs < 5_000; afterMs += 900) {
      new Run(change, afterMs)
          .failAfter(afterMs, change.before + change.added - 1, afterMs % 200 == 0);
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void eachKeeperMayFailAtAnyStage(Change change) {
    for (int victim = change == Change.REPLACE_DEAD ? 1 : 0;
        victim < change.before + change.added;
        victim++) {
      for (int afterMs = 0; afterMs < CHANGE_MS; afterMs += 250) {
        new Run(change, afterMs).failAfter(afterMs, victim, false);
        new Run(change, afterMs).failAfter(afterMs, victim, true);
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"GROW_TO_THREE", "GROW_TO_FIVE", "REPLACE_RUNNING"})
  void whileKeepersCopyTheGroupSurvivesWhatItSurvivedBefore(Change change) {
    var run = new Run(change, 1);
    List<SimKeeper> added = run.world.keepers.subList(change.before, run.world.keepers.size());
    added.getLast().isLogStalled = true;
    run.begin();
    run.world.run(CHANGE_MS);
    assertThat(added).allMatch(keeper -> keeper.logFiles.lastIndex() > 0);

    added.forEach(SimKeeper::wipe);
    if (change.before > 1) {
      run.world.keeper(1).kill();
    }

    run.assertPublishes();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void theFirstKeeperMayRestartWhileANewOneIsLostDuringTheirPromotion(int lost) {
    var run = new Run(Change.GROW_TO_THREE, 1);
    SimKeeper first = run.world.keeper(0);
    run.begin();
    run.world.runUntil(
        "the roster has two", () -> first.groupStatus().roster().members().size() == 2);

    run.world.keeper(lost).wipe();
    first.restart(first.manifest);

    run.assertPublishes();
  }

  private static final class Run {
    final Change change;
    final DurableWorld world;
    final SimPublisher publisher;
    final List<SimKeeper> planned;
    final GroupPlan plan;

    Run(Change change, long seed) {
      this.change = change;
      world = DurableWorld.ordered(seed, change.before);
      world.encodesMessages = false;
      publisher = world.addPublisher();
      publisher.store(5);
      if (change == Change.REPLACE_DEAD) {
        world.keeper(0).wipe();
      }
      world.run(6_000); // The events are then only in the stores.
      DurableWorld.DATA_CENTRES.stream().limit(change.added).forEach(world::addKeeper);
      planned = world.keepers.subList(change.removed, world.keepers.size());
      plan = SimOperator.planOf(planned, "");
    }

    void begin() {
      if (change.before == 1) {
        world.operator().ask(world.keeper(0), CatalogueRequest.found(plan));
      } else {
        world.operator().perform(world.operator().requestFor(plan));
      }
    }

    /**
     * A keeper that the group needed before the change only stops for a while, and keeps its disk.
     */
    void failAfter(int afterMs, int index, boolean losesDisk) {
      boolean wasNeeded =
          index < change.before && (change.before == 1 || change == Change.REPLACE_DEAD);
      begin();
      SimKeeper victim = world.run(afterMs).keeper(index);
      victim.kill();
      if (losesDisk && !wasNeeded) {
        victim.wipe();
      }
      try {
        if (wasNeeded) {
          world.run(5_000);
        } else {
          assertPublishes();
        }
        victim.start();
        world.operator().await(plan);
        planned.forEach(world::assertComplete);
      } catch (AssertionError e) {
        throw new AssertionError(
            "keeper " + index + " after " + afterMs + " ms, wiped: " + losesDisk, e);
      }
    }

    void assertPublishes() {
      world.run(5_000);
      assertThat(publisher.store(1)).isLessThan(3_000);
    }
  }
}
