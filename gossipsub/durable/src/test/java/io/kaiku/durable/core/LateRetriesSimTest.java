package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What becomes of the events of a publisher that is cut off from its keepers. */
class LateRetriesSimTest {
  private static final long WINDOW_MS = 120_000;

  private final DurableWorld world =
      new DurableWorld(1)
          .startOrdered(
              3, new TopicSpec(DurableWorld.WEEK, Manifest.Access.OPEN, 0, 0, WINDOW_MS, 0));
  private final SimPublisher cutOff = world.addPublisher();

  @ParameterizedTest
  @ValueSource(ints = {35, 125, 190})
  void anEventThatIsRepeatedElsewhereIsStoredOnce(int cutSeconds) {
    SimPublisher other = world.addPublisher();
    world.encodesMessages = false;
    cutOff.store(1);
    cutOff.mutedTo = keeper -> true;
    var event = cutOff.publishWithIdOf(null);
    long tookMs = cutOff.awaitResults();
    assertThat(cutOff.unknown).hasSize(1);
    other.publishWithIdOf(event);

    world.run(cutSeconds * 1_000L - tookMs);
    cutOff.mutedTo = keeper -> false;
    world.run(5_000);
    cutOff.store(1);

    assertThat(world.replayToEnd(DurableWorld.TOPIC, DurableWorld.BEGINNING)).hasSize(3);
  }

  @ParameterizedTest
  @ValueSource(ints = {115, 155, 630, 1_500})
  @Tag("long")
  void anEventThatIsRepeatedElsewhereIsStoredOnceAfterAnyCut(int cutSeconds) {
    anEventThatIsRepeatedElsewhereIsStoredOnce(cutSeconds);
  }

  @Test
  void thePublisherOfASlowClockIsNotTakenForLate() {
    SimKeeper slow = world.followers().getFirst();
    slow.clockErrorMs = -2 * WINDOW_MS;
    SimPublisher near =
        world.run(1_000).addPublisher(one -> one.mutedTo = keeper -> !keeper.equals(slow.id));

    near.publishWithIdOf(null);
    near.awaitResults();

    assertThat(near.failures()).isEmpty();
  }

  @Test
  void noEventFailsBeforeItsOwnDeadline() {
    cutOff.store(1);
    cutOff.mutedTo = keeper -> true;
    world.run(5_000);
    cutOff.publish(1);
    world.run(20_000);
    cutOff.publish(3);

    // All four are sealed in one batch, which arrives after the deadline of the first.
    cutOff.delayMs = message -> message instanceof DurableMessage.Append ? 15_000 : 0;
    cutOff.mutedTo = keeper -> false;
    world.run(12_000);
    assertThat(cutOff.open).hasSize(3);

    cutOff.awaitResults();
    assertThat(cutOff.failures()).hasSize(1);
    assertThat(cutOff.stored).isEqualTo(5);
  }

  @Test
  void anOutageOfAllKeepersDoesNotUseUpTheWindow() {
    cutOff.store(1);
    world.keepers.forEach(SimKeeper::freeze);
    cutOff.publishWithIdOf(null);
    world.run(100).keepers.forEach(SimKeeper::kill);
    world.run(2 * WINDOW_MS).keepers.forEach(SimKeeper::start);

    world.run(10_000);

    assertThat(cutOff.stored).isEqualTo(2);
  }

  @Test
  void aLoneKeeperWithoutACheckpointRemembersTheIdsFromBeforeAJumpOfItsClock() {
    var lone = new DurableWorld(1);
    lone.limits = CatalogueConfig.Limits.DEFAULT;
    SimPublisher publisher = lone.startOrdered(1, DurableWorld.SPEC).addPublisher();
    var event = publisher.publishWithIdOf(null);
    publisher.awaitResults();
    lone.keeper(0).clockErrorMs = DurableWorld.DAY_MS;
    publisher.store(1);
    lone.keeper(0).cutPower();
    lone.keeper(0).start();
    lone.run(5_000);

    publisher.publishWithIdOf(event);
    publisher.awaitResults();

    assertThat(publisher.receipts.getLast().isDuplicate(0)).isTrue();
  }
}
