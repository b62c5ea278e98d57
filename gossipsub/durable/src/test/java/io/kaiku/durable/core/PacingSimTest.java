package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.rpc.DurableMessage;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.Test;

/** Checks how clients adapt the rate of their messages to the time that the responses take. */
class PacingSimTest {
  private static final int EVENTS = 1_000;

  private final DurableWorld world = DurableWorld.ordered(1, 1);

  private void setRoundTripMs(long roundTripMs) {
    world.net.latency((from, to, random) -> roundTripMs / 2);
  }

  private AtomicInteger countResponses(Class<? extends DurableMessage> type) {
    var count = new AtomicInteger();
    world.keeper(0).tamper =
        message -> {
          count.addAndGet(type.isInstance(message) ? 1 : 0);
          return message;
        };
    return count;
  }

  private SimPublisher connectedPublisher() {
    SimPublisher publisher = world.addPublisher();
    publisher.publish(1);
    world.runUntil("the first event is stored", publisher.open::isEmpty);
    return publisher;
  }

  /** Publishes an event each millisecond, and returns the mean latency by Little's law. */
  private long publishSteadily(SimPublisher publisher) {
    long waitedMs = 0;
    for (int event = 0; event < EVENTS || !publisher.open.isEmpty(); event++) {
      if (event < EVENTS) {
        publisher.publish(1);
      }
      world.run(1);
      waitedMs += publisher.open.size();
    }
    return waitedMs / EVENTS;
  }

  @Test
  void aBurstSharesOneBatchOnlyWhileTheKeeperIsBusy() {
    setRoundTripMs(4);
    SimPublisher publisher = connectedPublisher();
    IntSupplier batchesOfBurst =
        () -> {
          int before = publisher.receipts.size();
          publisher.publish(1);
          world.run(1);
          publisher.store(1);
          return publisher.receipts.size() - before;
        };
    assertThat(batchesOfBurst.getAsInt()).isEqualTo(2);

    setRoundTripMs(80);
    publisher.store(1);
    assertThat(batchesOfBurst.getAsInt()).isEqualTo(1);

    world.run(3_000);
    assertThat(batchesOfBurst.getAsInt()).isEqualTo(2);
  }

  @Test
  void keepersPollForABusyTopicLessOftenWhileManyAreInUse() {
    var group = DurableWorld.ordered(1, 3);
    SimPublisher publisher = group.addPublisher();
    publisher.publishEvery(50);
    var polls = new AtomicInteger();
    group.keeper(0).tamper =
        message -> {
          polls.addAndGet(message instanceof DurableMessage.Read ? 1 : 0);
          return message;
        };
    group.run(5_000);
    assertThat(polls.get()).isGreaterThanOrEqualTo(12);

    for (int i = 0; i < 50; i++) {
      group.operator().declare("topic-" + i, DurableWorld.SPEC);
    }
    group.run(3_000);
    polls.set(0);
    group.run(5_000);
    assertThat(polls.get()).isBetween(2, 8);
  }

  @Test
  void eventsShareTheirBatchesOnAShortPath() {
    setRoundTripMs(4);
    SimPublisher publisher = connectedPublisher();
    AtomicInteger acknowledgements = countResponses(DurableMessage.Ack.class);

    // An event waits for half of the previous batch's round trip and sync, and then for its own.
    assertThat(publishSteadily(publisher)).isLessThan(3 * (4 + world.keeper(0).syncMs) / 2);
    assertThat(acknowledgements.get()).isBetween(EVENTS / 8, EVENTS / 3);
  }

  @Test
  void batchesAreSpreadOverALongRoundTrip() {
    setRoundTripMs(80);

    assertThat(publishSteadily(connectedPublisher())).isBetween(79L, 90L);
  }

  @Test
  void aSuddenDelayMakesBatchesRarerUntilItCountsAsThePath() {
    setRoundTripMs(4);
    SimPublisher publisher = connectedPublisher();
    AtomicInteger acknowledgements = countResponses(DurableMessage.Ack.class);
    setRoundTripMs(80);

    assertThat(publishSteadily(publisher)).isLessThan(110);
    assertThat(acknowledgements.get()).isLessThan(EVENTS / 30);

    publishFor(publisher, 30_000);
    assertThat(publishSteadily(publisher)).isLessThan(90);
  }

  @Test
  void theLastEventOfABurstDoesNotWaitForTheAcknowledgementOfTheFirst() {
    setRoundTripMs(80);
    SimPublisher publisher = connectedPublisher();
    publisher.publish(1);
    world.run(1);
    publisher.publish(1);

    world.run(95);

    assertThat(publisher.open).isEmpty();
  }

  @Test
  void entriesFillUpOnlyWhileCommitsAreSlowerThanThePath() {
    var group = new DurableWorld(1);
    group.limits = CatalogueConfig.Limits.DEFAULT;
    group.startOrdered(3, DurableWorld.SPEC);
    group.net.latency((from, to, random) -> 2);
    SimPublisher publisher = group.addPublisher();
    publisher.store(1);
    publisher.paddingBytes = 30_000;
    List<Integer> sizes = new ArrayList<>();
    group.onProposed = sizes::add;
    publisher.store(200);
    Runnable load =
        () -> {
          sizes.clear();
          for (int ms = 0; ms < 1_200; ms += 6) {
            publisher.publish(1);
            group.run(6);
          }
          publisher.store(1);
        };

    load.run();
    int promptEntries = sizes.size();

    group.extraLogDelayMs = 100;
    load.run();
    assertThat(Collections.max(sizes)).isGreaterThan(GroupLog.ENTRY_BYTES);
    assertThat(sizes.size()).isLessThan(promptEntries / 2);
  }

  private void publishFor(SimPublisher publisher, long millis) {
    for (long ms = 0; ms < millis; ms += 100) {
      publisher.publish(1);
      world.run(100);
    }
  }

  @Test
  void anIdleMemberSendsAKeeperThatLosesItsQuiesceAHeartbeatEachSecond() {
    world.keeper(0).ignores = DurableMessage.Quiesce.class::isInstance;
    setRoundTripMs(4);
    connectedPublisher();
    world.addMember();
    world.run(3_000);
    AtomicInteger grants = countResponses(DurableMessage.Grant.class);

    world.run(10_000);

    assertThat(grants.get()).isBetween(9, 11);
  }

  @Test
  void aMemberOfASlowKeeperSendsFewerHeartbeatsAndStillConsumes() {
    setRoundTripMs(4);
    SimPublisher publisher = connectedPublisher();
    world.addMember();
    world.run(2_000);
    AtomicInteger grants = countResponses(DurableMessage.Grant.class);
    publishFor(publisher, 10_000);
    assertThat(grants.get()).isGreaterThanOrEqualTo(39);

    setRoundTripMs(2_000);
    world.run(3_000);
    grants.set(0);
    publishFor(publisher, 10_000);
    assertThat(grants.get()).isBetween(9, 11);

    assertThat(world.settle().isExactlyOnce()).isTrue();
  }
}
