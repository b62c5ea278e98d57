package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StartPoint;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that a replay completes only if it has read all that the keepers can have stored. */
class ReplayEndSimTest {
  private final DurableWorld world = new DurableWorld(1, 3);
  private final SimPublisher publisher = world.addPublisher();

  private void store(SimPublisher from, int events) {
    from.publish(events);
    world.runUntil("the events are stored", from.open::isEmpty);
    world.run(1_500);
  }

  private List<Replay.Event> startReplay() {
    return new SimClient<>(
            world,
            (config, own) ->
                new Replay(config, StartPoint.atTime(SubscriptionChange.BEGINNING), false),
            new Replay.Demand(Long.MAX_VALUE))
        .events;
  }

  private Replay.Event endOf(List<Replay.Event> replay) {
    world.runUntil(
        "the replay has ended",
        () ->
            replay.stream()
                .anyMatch(one -> one instanceof Replay.Completed || one instanceof Replay.Failed));
    return replay.getLast();
  }

  private void leaveOnlyAKeeperWithTenOfHundredEvents() {
    store(publisher, 10);
    world.keeper(0).kill();
    store(publisher, 90);
    world.processes.forEach(SimProcess::kill);
    world.keeper(0).start();
  }

  @Test
  void aReplayFromAMinorityDeliversItsEventsAndThenFails() {
    leaveOnlyAKeeperWithTenOfHundredEvents();

    List<Replay.Event> replay = startReplay();

    assertThat(endOf(replay))
        .asString()
        .contains("its end is unconfirmed", world.keeper(1).id + " is unreachable");
    assertThat(DurableWorld.eventsOf(replay)).hasSize(10);
  }

  @Test
  void aKeeperThatRespondsLateExtendsTheReplay() {
    leaveOnlyAKeeperWithTenOfHundredEvents();
    List<Replay.Event> replay = startReplay();

    world.run(5_000).keeper(1).start();

    assertThat(endOf(replay)).isEqualTo(new Replay.Completed());
    assertThat(DurableWorld.eventsOf(replay)).hasSize(100);
  }

  @Test
  void aMajorityDoesNotConfirmTheEndIfOneCopyMeetsTheRule() {
    requireCopies(1);
    store(publisher, 10);
    world.keeper(2).kill();

    assertThat(endOf(startReplay())).asString().contains("its end is unconfirmed");
  }

  @Test
  void oneKeeperConfirmsTheEndIfTheRuleNeedsAll() {
    requireCopies(3);
    store(publisher, 10);
    world.keeper(1).kill();
    world.keeper(2).kill();

    assertThat(endOf(startReplay())).isEqualTo(new Replay.Completed());
  }

  private void requireCopies(int copies) {
    var manifest =
        new Manifest(
            2,
            DurableWorld.placesOf(world.keepers),
            List.of(),
            copies,
            copies,
            DurableWorld.WEEK,
            Manifest.Access.OPEN);
    world.keepers.forEach(keeper -> keeper.restart(manifest));
  }

  @Test
  void eventsThatAPublisherOnlyClaimsAreReportedAndDoNotFailTheReplay() {
    publisher.tamper =
        message ->
            message instanceof Append append
                ? new Append(append.epoch(), 1_000, append.batches())
                : message;
    store(publisher, 5);
    store(world.addPublisher(), 10);

    List<Replay.Event> replay = startReplay();

    assertThat(endOf(replay)).isEqualTo(new Replay.Completed());
    assertThat(DurableWorld.eventsOf(replay)).hasSize(15);
    assertThat(replay)
        .filteredOn(Replay.Missed.class::isInstance)
        .singleElement()
        .asString()
        .contains("first=6, last=1000");
  }

  @Test
  void aGapFailsTheReplayWithItsPublisherAlthoughOtherStreamsGoOn() {
    store(publisher, 5);
    world.keepers.forEach(SimKeeper::wipe);
    world.keepers.forEach(SimKeeper::start);
    store(publisher, 5);
    SimPublisher other = world.addPublisher();
    List<Replay.Event> replay = startReplay();

    for (int i = 0; i < 7; i++) {
      world.run(9_000);
      other.publish(1);
    }

    assertThat(replay.getLast())
        .isInstanceOf(Replay.Failed.class)
        .asString()
        .contains("event 1 of publisher " + publisher.id);
    assertThat(DurableWorld.eventsOf(replay)).hasSize(6);
  }
}
