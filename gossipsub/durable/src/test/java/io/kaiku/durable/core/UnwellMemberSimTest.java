package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.List;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One member that is dead, unstable or misconfigured does not harm its group. */
class UnwellMemberSimTest {
  private final DurableWorld world = DurableWorld.ordered(1, 3);
  private final SimOperator operator = world.operator();
  private final SimPublisher publisher = world.addPublisher();

  @Test
  void theLeadReturnsToAFlappingSiteOnlyWhenThatIsStable() {
    SimKeeper flapping = world.keeper(1);
    operator.moveTo(SimOperator.planOf(world.keepers, flapping.dataCentre));
    long term = flapping.logFiles.term;
    for (int cut = 0; cut < 8; cut++) {
      world.partition(flapping);
      world.run(4_000).net.heal();
      world.run(12_000);
    }

    assertThat(world.awaitLeader().logFiles.term - term).isLessThanOrEqualTo(3);
    assertThat(world.awaitLeader().groupStatus().progress()).contains("stable for 30 s");
    assertThat(world.run(30_000).awaitLeader()).isSameAs(flapping);
  }

  @Test
  void onlySettingsWithAVersionReplaceADefinitionFromRunTime() {
    var year = retainFor(365 * DurableWorld.DAY_MS);
    SimKeeper careless = world.followers().getFirst();
    careless.order = SimKeeper.Order.TOPIC;
    careless.restart(careless.manifest);
    world.run(3_000);
    List<String> warningsAsFollower = careless.warnings();

    operator.moveTo(SimOperator.planOf(world.keepers, careless.dataCentre));
    world.run(3_000);
    assertThat(operator.find(TOPIC).spec().retention()).isEqualTo(year);
    assertThat(warningsAsFollower).anyMatch(text -> text.contains("defined at run time"));

    careless.restart(2, careless.manifest.retention());
    world.run(15_000);
    assertThat(operator.find(TOPIC).spec().retention()).isEqualTo(DurableWorld.WEEK);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void eventsExpireAtMembersWhoseLogsHaveNoSpace(int count) {
    expireWithFullLogs(count, world::skip);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  @Tag("long")
  void eventsExpireAtMembersThatRunForAnHourWithoutSpace(int count) {
    expireWithFullLogs(count, ms -> world.run(ms + 60_000));
  }

  private void expireWithFullLogs(int count, LongConsumer passTime) {
    retainFor(TopicSpec.MIN_AGE_MS);
    publisher.store(5);
    world.encodesMessages = false;
    world.run(1_000).keepers.stream().limit(count).forEach(keeper -> keeper.isLogFull = true);

    passTime.accept(TopicSpec.MIN_AGE_MS);

    assertThat(world.keepers).allMatch(keeper -> keeper.status().report().getHeld() == 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void aMajorityThatIsLowOnSpaceRefusesEventsButDeletesTopics(int count) {
    long version = operator.declare("large", DurableWorld.SPEC).version();
    world.keepers.stream().limit(count).forEach(keeper -> keeper.isLowOnSpace = true);
    world.run(5_000);

    if (count == 1) {
      publisher.store(1);
    } else {
      assertThat(publisher.refusal()).contains(Refusal.DISK_FULL.text());
      assertThat(publisher.unknown).isEmpty();
    }
    operator.perform(CatalogueRequest.delete("large", version));
    assertThat(world.run(1_000).keepers).noneMatch(keeper -> keeper.machine().keeps("large"));

    world.addKeeper("eu");
    operator.moveTo(SimOperator.planOf(world.keepers.subList(1, 4), ""));

    world.keepers.forEach(keeper -> keeper.isLowOnSpace = false);
    world.run(4_000);
    publisher.store(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aMemberWhoseLogHasNoSpaceFollowsDeletionsAndLowerLimits(boolean restarts) {
    long version = operator.declare("large", DurableWorld.SPEC).version();
    world.addPublisher(other -> other.topic = "large").store(5);
    publisher.store(5);
    SimKeeper full = world.run(1_000).followers().getFirst();
    full.isLogFull = true;
    if (restarts) {
      full.isLogStalled = true;
      full.restart(full.manifest);
    }

    operator.perform(CatalogueRequest.delete("large", version));
    operator.declare("large", DurableWorld.SPEC);

    assertThat(world.run(2_000).keepers)
        .filteredOn(keeper -> !keeper.machine().keeps("large"))
        .containsExactly(full);
    assertThat(full.status().report().getHeld()).isEqualTo(5);

    var tiny = new Manifest.Retention(DurableWorld.DAY_MS, 1, true);
    operator.perform(
        CatalogueRequest.change(
            TOPIC,
            operator.find(TOPIC).version(),
            DurableWorld.specOf(tiny, Manifest.Access.OPEN)));

    assertThat(world.run(30_000).keepers)
        .allMatch(keeper -> keeper.status().report().getBytes() == 0);

    full.isLogFull = false;
    full.isLogStalled = false;
    operator.await(SimOperator.planOf(world.keepers, ""));
    assertThat(world.replayAt(full, "large")).isEmpty();
  }

  @Test
  void theStatusOfATopicCountsTheEventsThatAMemberHasNotApplied() {
    SimKeeper late = world.run(1_000).followers().getFirst();
    late.isLogStalled = true;

    publisher.store(7);
    world.run(2_000);

    assertThat(late.status().report().getBehind()).isEqualTo(7);
  }

  @Test
  void aLeaderWhoseStoreHangsIsReplacedWithinTenSeconds() {
    publisher.store(1);
    SimKeeper hung = world.awaitLeader();
    hung.hang();

    assertThat(publisher.store(1)).isLessThan(10_000);

    hung.thaw();
    world.run(2_000).assertComplete(hung);
  }

  @Test
  void aMemberThatHasMissedALongerRetentionExpiresNothingWhileTheOthersStart() {
    retainFor(TopicSpec.MIN_AGE_MS);
    publisher.store(5);
    world.encodesMessages = false;
    world.run(1_000).keeper(2).isLogFull = true;
    retainFor(DurableWorld.DAY_MS);
    world.skip(TopicSpec.MIN_AGE_MS);

    for (SimKeeper keeper : world.keepers.subList(0, 2)) {
      keeper.isLogStalled = true;
      keeper.restart(keeper.manifest);
    }

    assertThat(world.run(30_000).keepers)
        .allMatch(keeper -> keeper.status().report().getHeld() == 5);
  }

  private Manifest.Retention retainFor(long maxAgeMs) {
    var retention = new Manifest.Retention(maxAgeMs, Long.MAX_VALUE, false);
    operator.perform(
        CatalogueRequest.change(
            TOPIC,
            operator.find(TOPIC).version(),
            DurableWorld.specOf(retention, Manifest.Access.OPEN)));
    return retention;
  }

  @ParameterizedTest
  @ValueSource(longs = {1_600, 2_500, 4_000, 5_500, 7_000})
  void aSlowLeaderIsReplaced(long stepMs) {
    SimKeeper slow = world.run(1_000).awaitLeader();
    slow.crawl(stepMs);

    world.run(12_000);

    assertThat(world.awaitLeader()).isNotSameAs(slow);
    assertThat(publisher.store(1)).isLessThan(1_000);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aMemberThatIsLowOnSpaceTakesOverFromALeaderThatLeavesOrIsSlow(boolean leaves) {
    world.keepers.forEach(keeper -> keeper.isLowOnSpace = true);
    SimKeeper leader = world.run(5_000).awaitLeader();

    if (leaves) {
      operator.perform(operator.requestFor(SimOperator.planOf(world.followers(), "")));
    } else {
      leader.crawl(2_000);
    }

    SimKeeper successor = world.run(12_000).awaitLeader();
    long term = successor.logFiles.term;
    assertThat(successor).isNotSameAs(leader);
    assertThat(world.run(20_000).awaitLeader().logFiles.term).isEqualTo(term);
  }
}
