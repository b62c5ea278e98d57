package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.publish.DurablePublisher;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import org.junit.jupiter.api.Test;

class PublishingSimTest {
  private final DurableWorld world = new DurableWorld(1, 3);
  private final SimPublisher publisher = world.addPublisher();

  @Test
  void anAcknowledgementTakesOneRoundTripToTheNearestOtherDataCentre() {
    world.run(1_000);
    publisher.publish(1);

    world.run(30);
    assertThat(publisher.stored).isZero();
    world.run(100);
    assertThat(publisher.stored).isEqualTo(1);
  }

  @Test
  void aBurstSharesBatchesAndSyncs() {
    world.run(1_000);
    long syncs = world.keeper(0).disk.syncs();
    publisher.publish(5_000);

    world.runUntil("all are stored", () -> publisher.stored == 5_000);
    assertThat(world.keeper(0).disk.syncs() - syncs).isLessThan(100);
  }

  @Test
  void everyAcknowledgedEventSurvivesAPowerCutOfAllKeepers() {
    SeedRunner.each(
        5,
        seed -> {
          var other = new DurableWorld(seed, 3);
          other.addPublisher();
          other.publishFor(2_000).publishers.getFirst().publish(10);
          other.run(other.random.nextInt(150)).publishers.getFirst().kill();
          other.keepers.forEach(SimKeeper::cutPower);
          other.keepers.forEach(SimKeeper::start);

          assertThat(other.settle().acknowledged()).isPositive();
          other.assertEachKeeperHasEverything();
        });
  }

  @Test
  void publishingGoesOnWithoutOneKeeperWhichThenCatchesUp() {
    world.publishFor(1_000).keeper(0).cutPower();
    world.publishFor(40_000).keeper(0).start();

    world.settle();
    assertThat(publisher.notStored).isEmpty();
    assertThat(publisher.unknown).isEmpty();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void theEventsOfABurstTimeOutTogether() {
    world.run(1_000).partition(publisher, world.keeper(0));
    world.run(10_000);
    for (int i = 0; i < 5; i++) {
      world.run(200);
      publisher.publish(1);
    }

    world.runUntil("the first has failed", () -> publisher.open.size() < 5);

    assertThat(publisher.open).isEmpty();
  }

  @Test
  void withoutEnoughKeepersAnEventIsNotStoredAndNeverDelivered() {
    world.run(1_000).partition(publisher, world.keeper(0));
    world.run(10_000);
    publisher.publish(3);

    assertThat(world.runUntil("they have failed", publisher.open::isEmpty))
        .isBetween(DurablePublisher.TIMEOUT_MS, DurablePublisher.TIMEOUT_MS + 500);
    assertThat(publisher.notStored)
        .singleElement()
        .asString()
        .contains(world.keeper(1).id + " is unreachable");
    world.net.heal();
    assertThat(world.run(3_000).replay(SubscriptionChange.BEGINNING)).isEmpty();
  }

  @Test
  void anEventWithAnUnknownOutcomeIsHiddenUntilItIsStoredAndThenKeepsItsPlace() {
    world.run(1_000);
    publisher.mutedTo = peer -> !peer.equals(world.keeper(0).id);
    world.keeper(0).mutedTo = world.seeds()::contains;
    publisher.publish("key", "");
    world.runUntil("it has timed out", publisher.open::isEmpty);

    assertThat(publisher.unknown).hasSize(1);
    assertThat(world.replay(SubscriptionChange.BEGINNING)).isEmpty();

    publisher.publish("key", "");
    publisher.mutedTo = peer -> false;
    assertThat(world.run(8_000).replay(SubscriptionChange.BEGINNING))
        .extracting(Event::number)
        .containsExactly(1L, 2L);
  }

  @Test
  void anEventOnOneKeeperSpreadsAfterItsPublisherHasDied() {
    world.run(1_000);
    publisher.mutedTo = peer -> !peer.equals(world.keeper(0).id);
    publisher.publish(1);
    world.run(50);
    publisher.kill();

    assertThat(world.run(3_000).replay(SubscriptionChange.BEGINNING)).hasSize(1);
  }

  @Test
  void aFullDiskStopsPublishingWithItsCauseButNotConsumers() {
    var lone = new DurableWorld(1, 1);
    SimPublisher writer = lone.addPublisher();
    lone.publishFor(2_000).keeper(0).disk.capacity(lone.keeper(0).disk.used());
    writer.paddingBytes = 20_000;
    lone.publishFor(3_000).run(200);

    assertThat(writer.open).isEmpty();
    assertThat(writer.notStored).isNotEmpty().allMatch(cause -> cause.contains("its disk is full"));
    lone.addMember();
    assertThat(lone.settle()).matches(Verdict::isExactlyOnce);

    long before = writer.stored;
    lone.keeper(0).disk.capacity(Long.MAX_VALUE);
    lone.publishFor(6_000);
    assertThat(writer.stored).isGreaterThan(before);
    assertThat(lone.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aFailedSyncIsNeverAcknowledged() {
    var lone = new DurableWorld(1, 1);
    SimPublisher writer = lone.addPublisher();
    lone.run(1_100).keeper(0).disk.failSyncAfter(0);
    writer.publish(1);
    lone.run(5_000);
    writer.publish(1);
    lone.run(100);

    assertThat(writer.stored).isZero();
    assertThat(writer.notStored).singleElement().asString().contains("its store has failed");
    assertThat(lone.keeper(0).events).hasAtLeastOneElementOfType(KeeperEvent.Failed.class);
  }

  @Test
  void aBatchWithAForgedSignatureIsNotStored() {
    publisher.tamper =
        message ->
            message instanceof Append append
                ? new Append(
                    append.epoch(),
                    append.stable(),
                    append.batches().stream().map(PublishingSimTest::corrupted).toList())
                : message;
    publisher.publish(1);
    world.run(1_000);

    assertThat(publisher.unknown)
        .singleElement()
        .asString()
        .contains("not signed by its publisher");
    assertThat(world.keepers).allMatch(keeper -> keeper.status().report().getHeld() == 0);

    publisher.tamper = message -> message;
    publisher.publish(1);
    assertThat(world.run(1_000).replay(SubscriptionChange.BEGINNING))
        .extracting(Event::number)
        .containsExactly(2L);
  }

  static Bytes corrupted(Bytes batch) {
    byte[] copy = batch.toArray();
    copy[copy.length - 1] ^= 1;
    return Bytes.wrap(copy);
  }

  @Test
  void aPublisherWithAWrongClockUsesThatOfTheKeepers() {
    publisher.clockErrorMs = -30 * 86_400_000L;
    world.publishFor(2_000);
    publisher.clockErrorMs = 30 * 86_400_000L;
    world.publishFor(2_000).settle();

    assertThat(publisher.unknown).isEmpty();
    assertThat(publisher.stored).isPositive();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void peersThatAreNotOnTheAccessListsAreRefused() {
    PeerId allowed = SimPeer.numbered(1);
    var closed =
        new DurableWorld(
            1,
            1,
            DurableWorld.WEEK,
            new Manifest.Access(List.of(allowed), List.of(SimPeer.numbered(3)), List.of(allowed)));
    SimPublisher friend = closed.addPublisher();
    SimPublisher stranger = closed.addPublisher();
    SimMember reader = closed.addMember();
    SimMember outsider = closed.addMember();
    var replay =
        new SimClient<>(
            closed,
            (config, own) -> new Replay(config, StartPoint.atTime(0), true),
            new Replay.Demand(1));
    closed.publishFor(2_000);

    assertThat(friend.stored).isPositive();
    assertThat(stranger.stored).isZero();
    assertThat(
            List.of(
                stranger.notStored.getFirst(),
                reader.failure,
                outsider.failure,
                replay.events.toString()))
        .allMatch(cause -> cause.contains("not on the topic's access list"));
    assertThat(closed.keeper(0).status().report().getSubscriptionsList()).isEmpty();
  }
}
