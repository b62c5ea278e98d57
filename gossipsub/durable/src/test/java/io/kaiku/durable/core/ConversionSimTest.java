package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static io.kaiku.durable.core.DurableWorld.WEEK;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.Loss;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Topics that have publisher order become ordered topics. */
class ConversionSimTest {
  private static final CatalogueRequest CONVERT = CatalogueRequest.convert(TOPIC, false);

  private static DurableWorld start(long seed, int keepers) {
    var world = new DurableWorld(seed);
    world.keepsDeadLetters = true;
    world.leaseDelayMs = 0;
    world.startKeepers(keepers, SimKeeper.Order.PUBLISHER, WEEK, Manifest.Access.OPEN);
    if (keepers > 1) {
      world.operator().found(world.keepers);
    }
    return world;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void positionsAndDeadLettersSurvive(int keepers) {
    convertWithPowerCut(keepers, Integer.MAX_VALUE);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  @Tag("long")
  void thePowerCanFailAtEachDiskOperation(int keepers) {
    int operations = 0;
    while (convertWithPowerCut(keepers, operations)) {
      operations++;
    }
    assertThat(operations).isGreaterThan(20);
  }

  /**
   * Returns whether the conversion has taken more than so many operations on the disk of the first
   * keeper.
   */
  private static boolean convertWithPowerCut(int keepers, int operations) {
    var world = start(1, keepers);
    SimKeeper first = world.keeper(0);
    SimPublisher letters = world.addPublisher(it -> it.topic = DeadLetterRecord.topicFor(TOPIC));
    SimPublisher publisher = world.addPublisher();
    SimMember member = world.addMember(it -> it.isPoison = event -> event.number() == 3);
    letters.store(2);
    publisher.store(5);
    world.runUntil("an event is given up", () -> !member.givenUp.isEmpty());
    member.stop();

    publisher.publishEvery(300);
    first.disk.crashAfter(operations);
    world.runUntil(
        "the conversion ends",
        () -> first.hasFailed || world.operator().ask(first, CONVERT).outcome() == Outcome.DONE);
    boolean wasInterrupted = first.hasFailed;
    assertThat(wasInterrupted || publisher.failures().isEmpty()).isTrue();
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.operator().perform(CONVERT);
    world.checker.requireTopicOrder();
    letters.store(1);
    publisher.store(1);
    publisher.kill();

    SimMember fixed = world.addMember();
    assertThat(world.settle())
        .as("after %d operations", operations)
        .matches(Verdict::isExactlyOnce);
    world.intervene(null, member.retries());
    world.runUntil(
        "the dead letter is retried", () -> fixed.handled.containsAll(member.deadLetters));
    assertThat(world.replayAt(first, letters.topic)).isEqualTo(letters.acknowledged);
    assertThat(letters.receipts.getLast().offset()).isEqualTo(1);
    world.assertComplete(first);
    return wasInterrupted;
  }

  @Test
  void aBatchAfterAGapIsStoredAgain() {
    var world = start(1, 1);
    SimPublisher publisher = world.addPublisher();
    publisher.store(1);
    publisher.mutedTo = peer -> true;
    publisher.publish(1);
    world.run(10);
    publisher.mutedTo = peer -> false;
    publisher.publish(1);
    // The publisher repeats the missing batch before it learns of the conversion.
    world.run(10).net.loss((envelope, own) -> envelope.message() instanceof Description);
    world.operator().perform(CONVERT);
    world.run(3_000).net.loss(Loss.none());
    publisher.awaitResults();

    assertThat(world.replayToEnd(TOPIC, BEGINNING)).hasSize(3).isEqualTo(publisher.acknowledged);
  }

  @Test
  void aBatchThatWaitsForItsSyncIsKept() {
    var world = start(1, 1);
    SimPublisher publisher = world.addPublisher();
    publisher.store(1);
    world.keeper(0).syncMs = 3_000;
    publisher.publish(1);
    world.run(10).keeper(0).syncMs = 2;
    world.operator().perform(CONVERT);
    publisher.awaitResults();

    assertThat(publisher.receipts).extracting(Receipt::offset).containsExactly(0L, 0L);
    world.assertComplete(world.keeper(0));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void wipedKeepersWithTheOldSettingsLoseNothingUnnoticed(boolean reachSurvivor) {
    var world = start(1, 3);
    world.operator().perform(CONVERT);
    SimKeeper survivor = world.run(1_000).keeper(0);
    assertThat(survivor.warnings()).anyMatch(text -> text.contains("remove order = publisher"));
    List<SimKeeper> wiped = world.followers();
    wiped.forEach(SimKeeper::wipe);
    survivor.force();
    survivor.start();
    survivor.mutedTo = peer -> !reachSurvivor;
    world.run(5_000);
    wiped.forEach(SimKeeper::start);
    SimPublisher publisher = world.run(500).addPublisher(it -> it.mutedTo = survivor.id::equals);
    publisher.publish(1);
    world.run(1_000);
    assertThat(publisher.stored).isEqualTo(reachSurvivor ? 0 : 1);

    survivor.mutedTo = peer -> false;
    world.operator().send(survivor, CatalogueRequest.found(SimOperator.planOf(world.keepers, "")));
    if (reachSurvivor) {
      publisher.store(1);
      world.assertComplete(survivor);
    } else {
      world.runUntil(
          "a keeper reports its events",
          () -> wiped.getFirst().machine().problem().orElse("").contains("back them up"));
    }
  }

  @Test
  void aWipedKeeperKeepsThePublisherOrderOfTheOthers() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    publisher.store(5);
    world.keeper(0).wipe();
    for (SimKeeper keeper : world.keepers) {
      keeper.order = SimKeeper.Order.TOPIC;
      keeper.restart(keeper.manifest);
    }

    world.run(10_000).keeper(1).kill();
    publisher.store(5);

    assertThat(world.keeper(0).machine().manifest(TOPIC).isOrdered()).isFalse();
    assertThat(world.run(2_000).keeper(0).status().report().getHeld()).isEqualTo(10);
  }
}
