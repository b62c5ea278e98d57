package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Pulse;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Whose pulses a keeper answers and obeys. */
class PulsesSimTest {
  private final DurableWorld world = DurableWorld.ordered(1, 3);

  @Test
  void keepersWithoutAListReportThatTheyHaveLostTheirStores() {
    for (SimKeeper keeper : world.run(1_000).followers()) {
      keeper.wipe();
      keeper.awaitsGroup = true;
    }
    world.run(5_000).keepers.forEach(SimKeeper::start);

    assertThat(world.run(10_000).keeper(0).groupStatus().progress())
        .contains("no majority can form", "kaiku group force");
  }

  @Test
  void aMemberThatFollowsItsLogDeletesNothingForAPulse() {
    world.addPublisher().store(3);
    world.keepers.forEach(keeper -> keeper.onPulse = pulse -> copyOf(pulse, List.of()));

    world.run(3_000).keepers.forEach(world::assertComplete);
  }

  private static Pulse copyOf(Pulse pulse, List<Long> catalogue) {
    Pulse.Topics topics = pulse.topics();
    return new Pulse(
        pulse.group(),
        pulse.replica(),
        pulse.logVersion(),
        pulse.clockMs(),
        pulse.status(),
        pulse.synced(),
        pulse.barrier(),
        pulse.verdict(),
        new Pulse.Topics(
            topics.seen(), topics.cursor(), topics.changed(), topics.byPublisher(), catalogue));
  }
}
