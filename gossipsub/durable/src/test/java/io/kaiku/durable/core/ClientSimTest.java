package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks what clients do about missing, silent and conflicting keepers. */
class ClientSimTest {
  private static SimClient<Replay.Demand, Tick, Replay.Event> replay(DurableWorld world) {
    return new SimClient<>(
        world,
        (config, own) -> new Replay(config, StartPoint.atTime(SubscriptionChange.BEGINNING), false),
        new Replay.Demand(Long.MAX_VALUE));
  }

  private static RequestEvent<Inspection.Reports> inspect(DurableWorld world) {
    var client =
        new SimClient<>(
            world, (config, own) -> new Inspection(config), new Inspection.Request(false));
    assertThat(world.runUntil("an inspection has a result", () -> !client.events.isEmpty()))
        .isLessThan(10_500);
    return client.events.getFirst();
  }

  @Test
  void everyClientReportsSilentKeepersAfterTenSeconds() {
    var world = new DurableWorld(1, 3);
    world.keepers.forEach(SimKeeper::kill);
    SimPublisher publisher = world.addPublisher();
    SimMember member = world.addMember();
    var replay = replay(world);
    publisher.publish(1);

    world.run(10_500);

    assertThat(
            List.of(
                publisher.notStored,
                member.waiting,
                replay.events,
                inspect(world),
                world.change(Kind.DELETE, 0)))
        .allSatisfy(
            report ->
                assertThat(report.toString())
                    .contains("keeper " + world.keeper(0).id + " is unreachable"));
    world.keepers.forEach(SimKeeper::start);
    world.runUntil("the member has waited for them", () -> member.ready);
  }

  @Test
  void aReplayCompletesWithAllAcknowledgedEventsAlthoughOneKeeperIsEmpty() {
    SeedRunner.each(
        10,
        seed -> {
          var world = new DurableWorld(seed, 3);
          world.addPublisher();
          world.addPublisher();
          world.publishFor(3_000).settle();
          long stored = world.publishers.stream().mapToLong(publisher -> publisher.stored).sum();
          world.keeper(0).wipe();
          world.keeper(0).start();

          var replay = replay(world);
          world.runUntil(
              "the replay has completed", () -> replay.events.contains(new Replay.Completed()));

          assertThat(
                  replay.events.stream()
                      .mapToLong(
                          event ->
                              event instanceof Replay.Events(KeptBatch batch, int from)
                                  ? batch.count() - from
                                  : 0)
                      .sum())
              .isEqualTo(stored);
        });
  }

  @Test
  void anInspectionHasTheLagAndOmitsASilentKeeper() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    var unused = world.change(Kind.OPEN, SubscriptionChange.BEGINNING);
    long beforeMs = publisher.clockMs(world.net.nowMs());
    world.publishFor(2_000).run(2_000).keeper(2).kill();

    var result = ((RequestEvent.Done<Inspection.Reports>) inspect(world)).result();

    assertThat(result.reports())
        .containsOnlyKeys(world.keeper(0).id, world.keeper(1).id)
        .allSatisfy(
            (keeper, status) -> {
              assertThat(status.report().getHeld())
                  .isEqualTo(publisher.stored)
                  .isEqualTo(status.report().getSubscriptionsList().getFirst().getLag());
              assertThat(status.report().getOldestMs())
                  .isBetween(beforeMs - 100, beforeMs + 1_000)
                  .isEqualTo(status.report().getSubscriptionsList().getFirst().getOldestMs());
            });
  }

  @Test
  void anIdlePublisherFallsSilentAndContinuesItsStream() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).run(61_000);
    List<DurableMessage> sent = new ArrayList<>();
    publisher.tamper = message -> sent.add(message) ? message : null;

    world.run(60_000);
    assertThat(sent).isEmpty();
    publisher.publish(1);

    assertThat(world.runUntil("it is stored", publisher.open::isEmpty)).isLessThan(500);
    assertThat(world.keeper(0).status().report().getStreams()).isEqualTo(1);
    world.assertEachKeeperHasEverything();
  }

  @Test
  void nothingIsPublishedWhileAnotherPeerKeepsTheTopicOnItsOwn() {
    var world = new DurableWorld(1, 1);
    SimPublisher publisher = world.addPublisher();
    var rival = new SimKeeper(world, "us");
    rival.manifest =
        new Manifest(
            1,
            DurableWorld.placesOf(List.of(rival)),
            List.of(),
            1,
            1,
            DurableWorld.WEEK,
            Manifest.Access.OPEN);
    world.run(100).keepers.add(rival);
    rival.start();

    world.run(1_500).publishFor(1_000);
    assertThat(publisher.stored).isZero();
    assertThat(publisher.notStored)
        .isNotEmpty()
        .allMatch(cause -> cause.contains(rival.id + " keeps the topic independently"));

    rival.kill();
    world.run(4_000).publishFor(1_000);
    assertThat(publisher.stored).isPositive();
  }

  @Test
  void clientsFollowALoneKeeperThatIsReplaced() {
    var world = new DurableWorld(1, 1);
    SimPublisher publisher = world.addPublisher();
    SimMember member = world.addMember();
    world.publishFor(1_000).settle();
    world.keeper(0).kill();
    var successor = new SimKeeper(world, "us");
    successor.manifest =
        new Manifest(
            1,
            DurableWorld.placesOf(List.of(successor)),
            List.of(),
            1,
            1,
            DurableWorld.WEEK,
            Manifest.Access.OPEN);
    world.keepers.add(successor);
    successor.start();
    long before = publisher.stored;

    world.run(13_000).publishFor(1_000);

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.handled).hasSize((int) publisher.stored).hasSizeGreaterThan((int) before);
  }

  @Test
  void aRunningStreamGoesOnAfterALoneKeeperHasLostItsStore() {
    var world = new DurableWorld(1, 1);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).settle();
    long destroyed = publisher.stored;
    world.keeper(0).wipe();
    world.keeper(0).start();

    world.publishFor(2_000).run(1_000);

    assertThat(world.replay(SubscriptionChange.BEGINNING))
        .isNotEmpty()
        .hasSize((int) (publisher.stored - destroyed));
  }

  @Test
  void theOnlyEventAfterALoneKeeperHasLostItsStoreIsReadable() {
    var world = new DurableWorld(1, 1);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).settle();
    world.keeper(0).wipe();
    world.keeper(0).start();
    world.run(2_000);

    publisher.publish(1);
    world.run(2_000);

    assertThat(world.replay(SubscriptionChange.BEGINNING)).hasSize(1);
  }
}
