package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the publishers and readers of an ordered topic get from a lone keeper and from a group. */
class OrderedTopicSimTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void eventsOfAllPublishersStayInOrderAcrossRestarts(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    world.addPublisher();
    world.addPublisher();
    world.publishFor(2_000).keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.publishFor(3_000).keepers.forEach(SimKeeper::stop);
    world.keepers.forEach(SimKeeper::start);
    world.addMember();

    assertThat(world.publishFor(3_000).settle()).matches(Verdict::isExactlyOnce);
    assertThat(world.publishers).allMatch(publisher -> publisher.stored == publisher.published);
    assertThat(world.verdictOfReplay()).matches(Verdict::isExactlyOnce);
  }
}
