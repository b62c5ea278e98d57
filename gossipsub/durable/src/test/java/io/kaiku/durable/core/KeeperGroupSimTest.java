package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.DAY_MS;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static io.kaiku.durable.core.SimOperator.planOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.LongSummaryStatistics;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A group of three whose leader or members change. */
class KeeperGroupSimTest {

  /** What happens to the leader. */
  enum Fault {
    KILLED,
    STOPPED,
    FROZEN,
    CUT_OFF,
    CUT_OFF_FROM_KEEPERS,
    CUT_OFF_FROM_PUBLISHERS,
    DISK_FULL,
    DISK_BROKEN,
    CLOCK_AHEAD,
    CLOCK_BEHIND
  }

  @ParameterizedTest
  @EnumSource
  void publishingResumesWithinFiveSecondsWithoutAnError(Fault fault) {
    assertThat(pauseAfter(fault, 1)).isLessThanOrEqualTo(5_000);
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void aPauseIsAsShortWheneverItBegins(Fault fault) {
    var pauses = new LongSummaryStatistics();
    SeedRunner.each(30, seed -> pauses.accept(pauseAfter(fault, seed)));
    assertThat(pauses.getMax()).isLessThanOrEqualTo(5_000);
  }

  private static long pauseAfter(Fault fault, long seed) {
    var world = DurableWorld.ordered(seed, 3);
    List<PeerId> publishers = List.of(world.addPublisher().id, world.addPublisher().id);
    SimKeeper leader = world.run(world.random.nextInt(1_000)).publishFor(1_000).awaitLeader();
    switch (fault) {
      case KILLED -> leader.kill();
      case STOPPED -> leader.stop();
      case FROZEN -> leader.freeze();
      case CUT_OFF -> leader.mutedTo = peer -> true;
      case CUT_OFF_FROM_KEEPERS -> leader.mutedTo = world.seeds()::contains;
      case CUT_OFF_FROM_PUBLISHERS -> leader.mutedTo = publishers::contains;
      case DISK_FULL -> leader.disk.capacity(leader.disk.used());
      case DISK_BROKEN -> leader.disk.mode(SimDisk.Mode.BROKEN);
      case CLOCK_AHEAD -> leader.clockErrorMs = 30 * DAY_MS;
      case CLOCK_BEHIND -> leader.clockErrorMs = -30 * DAY_MS;
    }
    world.publishers.forEach(publisher -> publisher.publish(1));
    long pauseMs =
        world.publishers.stream().mapToLong(SimPublisher::awaitResults).sum()
            + world.publishers.getFirst().store(1);
    world.publishFor(1_000).publishers.forEach(SimPublisher::awaitResults);

    assertThat(world.publishers).flatMap(SimPublisher::failures).isEmpty();
    world.assertComplete(world.keeper(2));
    return pauseMs;
  }

  @Test
  void twoChangesOfTheKeepersWithinALeaseDoNotGiveItToASecondMember() {
    DurableWorld grown = new DurableWorld(1).startOrdered(1, DurableWorld.SPEC);
    List.of("us", "ap").forEach(grown::addKeeper);
    grown.addPublisher();
    SimMember owner = grown.addMember();
    grown.publishFor(Leases.DURATION_MS + 1_000);
    owner.mutedTo = keeper -> true;
    long mutedMs = grown.net.nowMs();
    SimMember successor = grown.addMember();

    grown
        .operator()
        .ask(grown.keeper(0), CatalogueRequest.found(SimOperator.planOf(grown.keepers, "")));
    grown.operator().moveTo(SimOperator.planOf(grown.keepers, ""));
    assertThat(grown.net.nowMs() - mutedMs).isLessThan(Leases.DURATION_MS * 7 / 10);
    grown.publishFor(500).runUntil("the successor works", () -> !successor.handled.isEmpty());

    assertThat(grown.net.nowMs() - mutedMs).isGreaterThan(Leases.DURATION_MS * 9 / 10);
  }

  @Test
  void aRunningConsumerGoesOnWhileKeepersAreAddedAndReplaced() {
    DurableWorld grown = new DurableWorld(1).startOrdered(1, DurableWorld.SPEC);
    grown.addPublisher().publishEvery(100);
    SimMember member = grown.addMember();
    grown.run(3_000);
    List<Integer> handled = new ArrayList<>();
    for (int second = 0; second < 60; second++) {
      grown.net.after(1_000L * second, () -> handled.add(member.handled.size()));
    }

    List.of("us", "ap").forEach(grown::addKeeper);
    grown.operator().found(grown.keepers);
    grown.followers().getFirst().kill();
    grown.addKeeper("us");
    grown.operator().moveTo(SimOperator.planOf(grown.running(), ""));
    grown.run(25_000);

    assertThat(handled)
        .as("each second")
        .allMatch(count -> Collections.frequency(handled, count) <= 4);
    assertThat(grown.checker.verdict()).returns(0L, Verdict::fenced).returns(0L, Verdict::repeated);
  }

  @Test
  void aLoneKeeperGrowsIsReplacedAndShrinksUnderTraffic() {
    var world = DurableWorld.ordered(1, 1);
    SimOperator operator = world.operator();
    SimPublisher publisher = world.addPublisher();
    world.addMember();
    publisher.publishEvery(400);
    world.run(1_000);

    operator.found(List.of(world.keeper(0), world.addKeeper("us"), world.addKeeper("ap")));
    operator.moveTo(planOf(world.keepers, "ap"));
    assertThat(world.awaitLeader()).isSameAs(world.keeper(2));
    world.keeper(0).wipe();
    SimKeeper last = world.addKeeper("eu");
    operator.moveTo(planOf(world.running(), ""));
    operator.moveTo(planOf(List.of(last), ""));
    assertThat(world.run(1_500).keeper(1).machine().problem())
        .contains("it has been removed from its group");
    world.followers().forEach(SimKeeper::wipe);
    publisher.store(1);
    publisher.kill();

    assertThat(publisher.failures()).isEmpty();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    world.assertComplete(last);
  }

  @Test
  void theClockOfANewMemberExpiresNothing() {
    var world = DurableWorld.ordered(1, 1);
    world.addPublisher().store(5);
    world.operator().found(world.keepers);
    SimKeeper added = world.addKeeper("us");
    added.clockErrorMs = 30 * DAY_MS;
    world.addKeeper("ap");
    world.operator().perform(world.operator().requestFor(planOf(world.keepers, "")));
    // Its roster has only the founder for as long as it applies no more.
    world.net.runUntil(() -> added.machine().keeps(TOPIC), 10_000);
    world.keepers.forEach(keeper -> keeper.isLogStalled = true);
    world.run(3_000).keepers.forEach(keeper -> keeper.isLogStalled = false);
    world.operator().await(planOf(world.keepers, ""));

    world.run(1_000).keepers.forEach(world::assertComplete);
  }

  @Test
  void fullLogsAreNamedAsTheCauseWhileConsumersGoOn() {
    var world = DurableWorld.ordered(1, 3);
    SimPublisher publisher = world.addPublisher();
    publisher.store(3);
    List<SimKeeper> full = world.run(200).followers();
    full.forEach(keeper -> keeper.isLogFull = true);
    SimMember member = world.addMember();
    world.run(4_000);

    assertThat(full).allMatch(keeper -> keeper.status().refusal() == Refusal.DISK_FULL);
    assertThat(publisher.refusal()).contains(Refusal.DISK_FULL.text());
    assertThat(member.handled).hasSize(3);
    full.forEach(keeper -> keeper.isLogFull = false);
    world.run(1_500);
    publisher.store(1);
  }

  @Test
  void aSnapshotWaitsUntilAMajorityHasSyncedItsEvents() {
    var world = DurableWorld.ordered(1, 3);
    SimKeeper leader = world.run(500).awaitLeader();
    world.keeper(1).isLogStalled = true;
    world.keeper(2).kill();
    long snapshot = leader.logFiles.snapshot.index();
    world.addPublisher().store(5);

    world.run(7_000);
    assertThat(leader.logFiles.snapshot.index()).isEqualTo(snapshot);
    world.keeper(1).isLogStalled = false;
    world.runUntil(
        "both have purged",
        () ->
            world.running().stream()
                .allMatch(keeper -> keeper.logFiles.snapshot.index() > snapshot));
    leader.wipe();
    world.keeper(1).kill();
    world.keeper(1).disk = world.keeper(1).disk.durable();
    world.keepers.forEach(SimKeeper::start);
    world.operator().await(planOf(world.keepers, ""));

    world.keepers.forEach(world::assertComplete);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aStaleKeeperNamesNeitherThePresentNorTheEnd(boolean isDeposedLeader) {
    var world = DurableWorld.ordered(1, 3);
    SimPublisher publisher = world.addPublisher();
    publisher.store(2);
    SimKeeper stale = isDeposedLeader ? world.awaitLeader() : world.followers().getFirst();
    world.run(200);
    if (isDeposedLeader) {
      stale.clingsToLead = true;
      world.net.partition(peer -> peer.id().equals(stale.id) || peer.index() > publisher.index);
    } else {
      stale.isLogStalled = true;
    }
    publisher.store(3);

    var all = world.startReplay(TOPIC, BEGINNING);
    var fromNow =
        new SimClient<>(
            world,
            (config, own) -> new Replay(config, StartPoint.atTime(SubscriptionChange.NOW), true),
            new Replay.Demand(Long.MAX_VALUE));
    all.mutedTo = peer -> !peer.equals(stale.id);
    fromNow.mutedTo = all.mutedTo;
    world.run(2_500);
    assertThat(stale.log.leads()).isEqualTo(isDeposedLeader);
    assertThat(DurableWorld.eventsOf(all.events)).hasSize(2);
    stale.isLogStalled = false;
    world.net.heal();

    assertThat(world.read(world.finish(all))).isEqualTo(publisher.acknowledged);
    world.run(1_000);
    publisher.store(1);
    world.run(500);
    assertThat(world.read(fromNow.events)).containsExactly(publisher.acknowledged.getLast());
  }
}
