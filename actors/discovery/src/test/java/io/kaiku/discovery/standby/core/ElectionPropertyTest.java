package io.kaiku.discovery.standby.core;

import static io.kaiku.discovery.standby.core.StandbyNetwork.DRAIN_MS;
import static io.kaiku.discovery.standby.core.StandbyNetwork.REPLACEMENTS;
import static io.kaiku.discovery.standby.core.StandbyNetwork.STEP_DOWN_MS;
import static io.kaiku.discovery.standby.core.StandbyNetwork.TAKEOVER_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Checks every transition of an election against its history of random observations. */
class ElectionPropertyTest {
  private static final StandbyConfig CONFIG = StandbyNetwork.config(List.of(StandbyRole.RELAY));

  @Test
  void everyTransitionIsJustifiedAndNoVacancyLasts() {
    SeedRunner.each(20, ElectionPropertyTest::check);
  }

  private static void check(long seed) {
    var random = new SplittableRandom(seed);
    var election = new Election(CONFIG, false, random.split());
    Set<RoleState> visited = EnumSet.noneOf(RoleState.class);
    Election.View view = randomView(random);
    long notVacantMs = 0;
    long notRedundantMs = 0;
    long enteredMs = 0;
    for (long nowMs = 1_000; nowMs < 20_000_000; nowMs += 1_000) {
      if (random.nextInt(60) == 0) {
        view = randomView(random);
      }
      boolean isVacant =
          view.isReachable()
              && view.mayTakeOver()
              && view.dedicated() == 0
              && view.serving() < REPLACEMENTS;
      boolean isRedundant = view.dedicated() > 0 || view.betterServing() >= REPLACEMENTS;
      notVacantMs = isVacant ? notVacantMs : nowMs;
      notRedundantMs = isRedundant ? notRedundantMs : nowMs;
      RoleState before = election.state();
      election.update(view, nowMs);
      RoleState after = election.state();

      if (after != RoleState.SERVING
          && nowMs - notVacantMs > (2 * Election.MAX_DEFERRALS + 1) * TAKEOVER_MS) {
        throw new AssertionError("a vacancy has lasted since " + notVacantMs);
      }
      if (after == RoleState.SERVING
          && (!view.isReachable()
              || nowMs - notRedundantMs > Election.MAX_DAMPING * STEP_DOWN_MS + 1_000)) {
        throw new AssertionError("still serving at " + nowMs + " with " + view);
      }
      if (after == before) {
        continue;
      }
      if (after == RoleState.SERVING) {
        assertThat(nowMs - notVacantMs)
            .isGreaterThanOrEqualTo(before == RoleState.DRAINING ? 1 : TAKEOVER_MS);
      } else if (before == RoleState.SERVING) {
        assertThat(after).isEqualTo(RoleState.DRAINING);
        assertThat(!view.isReachable() || nowMs - notRedundantMs >= STEP_DOWN_MS).isTrue();
      } else if (before == RoleState.DRAINING) {
        assertThat(nowMs - enteredMs).isGreaterThanOrEqualTo(DRAIN_MS);
      }
      visited.add(after);
      enteredMs = nowMs;
    }
    assertThat(visited).containsExactly(RoleState.values());
  }

  private static Election.View randomView(SplittableRandom random) {
    int serving = random.nextInt(4);
    int candidates = random.nextInt(4);
    return new Election.View(
        random.nextInt(5) > 0,
        random.nextInt(8) > 0,
        random.nextInt(2),
        serving,
        random.nextInt(serving + 1),
        candidates,
        random.nextInt(candidates + 1));
  }
}
