package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.Manifest;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks when a publisher continues its stream after a pause. */
class IdlePublisherSimTest {
  private static final Manifest.Retention MINUTE =
      new Manifest.Retention(60_000, Long.MAX_VALUE, false);

  private static void retain(DurableWorld world, Manifest.Retention retention) {
    var manifest =
        new Manifest(
            world.keeper(0).manifest.version() + 1,
            DurableWorld.placesOf(world.keepers),
            List.of(),
            2,
            2,
            retention,
            Manifest.Access.OPEN);
    world.keepers.forEach(keeper -> keeper.restart(manifest));
  }

  private static void assertReadableAfterTheStreamIsForgotten(DurableWorld world) {
    world.run(120_000);
    world.runUntil(
        "the stream is forgotten",
        () ->
            world.keepers.stream().allMatch(keeper -> keeper.status().report().getStreams() == 0));
    retain(world.run(2_000), DurableWorld.WEEK);

    world.publishers.getFirst().publish(20);

    assertThat(world.run(3_000).replay(SubscriptionChange.BEGINNING)).hasSize(20);
  }

  @ParameterizedTest
  @ValueSource(ints = {3_200, 5_400, 30_000})
  void aQuietPublisherSendsAtOnceAndRepeatsALostBatch(int pauseMs) {
    var world = DurableWorld.ordered(1, 1);
    SimPublisher publisher = world.addPublisher();
    publisher.publish(1);
    world.runUntil("it is stored", publisher.open::isEmpty);
    world.run(pauseMs);
    List<Long> sentMs = new ArrayList<>();
    publisher.tamper =
        message -> {
          if (message instanceof Append) {
            sentMs.add(world.net.nowMs());
          }
          return message;
        };
    world.keeper(0).ignores = message -> message instanceof Append && sentMs.size() < 2;
    long startMs = world.net.nowMs();

    publisher.publish(1);
    world.run(5_000);

    assertThat(sentMs).hasSize(2).startsWith(startMs);
    assertThat(publisher.acknowledged).hasSize(2);
  }

  @Test
  void aSuccessorContinuesTheStreamOfAnIdlePublisher() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    publisher.publish(5);
    world.runUntil("it is idle", () -> publisher.idle != null);
    publisher.kill();
    publisher.resumed = publisher.idle;
    publisher.start();

    publisher.publish(5);

    assertThat(world.run(1_000).replay(SubscriptionChange.BEGINNING)).hasSize(10);
    assertThat(world.keeper(0).status().report().getStreams()).isEqualTo(1);
  }

  @Test
  void aLongerRetentionDoesNotReviveAForgottenStream() {
    var world = new DurableWorld(1, 3, MINUTE, Manifest.Access.OPEN);
    world.addPublisher().publish(5);

    assertReadableAfterTheStreamIsForgotten(world);
  }
}
