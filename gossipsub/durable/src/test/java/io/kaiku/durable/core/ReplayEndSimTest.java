package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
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
}
