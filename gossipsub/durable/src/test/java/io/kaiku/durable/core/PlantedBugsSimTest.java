package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The simulation and its checker must find each of these bugs. */
class PlantedBugsSimTest {
  private final DurableWorld world = new DurableWorld(1, 1);
  private final SimPublisher publisher = world.addPublisher();

  @Test
  void anAcknowledgementBeforeTheSync() {
    SimKeeper keeper = world.run(500).keeper(0);
    keeper.syncMs = 5_000;
    keeper.acknowledgesAtOnce = true;
    world.publishFor(1_000).run(100);
    publisher.kill();
    keeper.kill();
    keeper.disk = keeper.disk.durable();
    keeper.syncMs = 2;
    keeper.start();

    assertThat(world.checker.verdictOf(world.replay(SubscriptionChange.BEGINNING)).lost())
        .isPositive();
  }

  @Test
  void aCommitBeforeTheDeadLetter() {
    SimMember member =
        world.addMember(
            it -> {
              it.isPoison = event -> true;
              it.commitsBeforeDeadLetter = true;
            });
    publisher.publish(1);
    world.run(2_000);
    member.kill();
    member.start();

    assertThat(world.settle().lost()).isEqualTo(1);
  }

  @Test
  void aMergeOfProgressAcrossGenerations() {
    SimMember member = world.addMember();
    Map<StreamId, BucketOffsets> committed = new HashMap<>();
    member.tamper =
        message -> {
          if (!(message instanceof Heartbeat beat)) {
            return message;
          }
          committed.putAll(beat.offsets());
          return new Heartbeat(
              beat.client(),
              beat.request(),
              beat.name(),
              beat.generation(),
              beat.available(),
              beat.reading(),
              beat.claims(),
              committed,
              null,
              null,
              SubscriptionDetails.Load.UNKNOWN,
              0);
        };
    long total = world.publishFor(1_000).settle().acknowledged();
    world.change(Kind.RESET, SubscriptionChange.BEGINNING);

    assertThat(world.settle().repeated())
        .as("events handled again after the reset")
        .isLessThan(total);
  }

  @Test
  void leasesThatAreGrantedTwice() {
    world.keeper(0).tamper =
        message ->
            message instanceof Grant grant
                ? new Grant(
                    grant.client(),
                    grant.request(),
                    grant.version(),
                    grant.horizonMs(),
                    grant.definition(),
                    grant.progress(),
                    new Leases(-1, 0, 0, List.of()),
                    null,
                    null)
                : message;
    world.addMember();
    world.addMember();

    assertThat(world.publishFor(3_000).settle().fenced()).isPositive();
  }

  @Test
  void aCommitOfEventsThatWereOnlyRead() {
    SimMember member = world.addMember(it -> it.maxHandlerMs = 3_000);
    member.tamper =
        message -> {
          if (!(message instanceof Heartbeat beat)) {
            return message;
          }
          Map<StreamId, BucketOffsets> ahead = new HashMap<>();
          beat.offsets()
              .keySet()
              .forEach(stream -> ahead.put(stream, BucketOffsets.of(publisher.stored)));
          return new Heartbeat(
              beat.client(),
              beat.request(),
              beat.name(),
              beat.generation(),
              beat.available(),
              beat.reading(),
              beat.claims(),
              ahead,
              null,
              null,
              SubscriptionDetails.Load.UNKNOWN,
              0);
        };
    world.publishFor(3_000);
    member.kill();
    member.tamper = message -> message;
    member.start();

    assertThat(world.settle().lost()).isPositive();
  }
}
