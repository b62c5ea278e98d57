package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static io.kaiku.durable.core.DurableWorld.WEEK;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Topics that release 1.2 has stored with publisher order become ordered topics. */
class ConversionSimTest {
  private static final String LETTERS = DeadLetterRecord.topicFor(TOPIC);

  private DurableWorld world;
  private SimPublisher publisher;
  private SimPublisher letters;

  private void storeWithEarlierRelease() {
    world = EarlierKeeper.start(new DurableWorld(1));
    world.leaseDelayMs = 0;
    letters = world.addPublisher(it -> it.topic = LETTERS);
    publisher = world.addPublisher();
    letters.store(2);
    IntStream.range(0, 5).forEach(unused -> publisher.store(1));
  }

  private void upgrade(int keepers) {
    EarlierKeeper.stop(world, keepers, List.of());
    world.keepers.forEach(SimKeeper::start);
  }

  private SimClient<?, ?, RequestEvent<TopicEntry>> convert(boolean isForced) {
    return new SimClient<>(
        world,
        (config, own) -> new CatalogueSession<>(config),
        CatalogueOperations.convert(isForced));
  }

  private boolean isOrdered() {
    return world.keepers.stream()
        .allMatch(
            keeper ->
                keeper.machine().keeps(TOPIC) && keeper.machine().manifest(TOPIC).isOrdered());
  }

  private void assertWhole() {
    world.runUntil("the topic is ordered", this::isOrdered);
    world.run(3_000).checker.requireTopicOrder();
    publisher.kill();
    publisher.start();
    publisher.store(1);
    letters.store(1);
    world.addMember();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(letters.receipts.getLast().offset()).isEqualTo(1);
    for (SimKeeper keeper : world.keepers) {
      assertThat(world.replayAt(keeper, LETTERS)).isEqualTo(letters.acknowledged);
      world.assertComplete(keeper);
    }
  }

  @Test
  void aLoneKeeperConvertsByItselfUnderLoad() {
    storeWithEarlierRelease();
    publisher.publishEvery(50);
    world.run(1_000);

    upgrade(1);

    assertWhole();
    assertThat(publisher.receipts.stream().filter(receipt -> receipt.offset() > 0))
        .hasSizeGreaterThan(10);
    assertThat(publisher.failures()).isEmpty();
    assertThat(world.keeper(0).warnings()).isEmpty();
  }

  @Test
  void severalKeepersServeReadersUntilOneCommandConvertsThem() {
    storeWithEarlierRelease();
    upgrade(3);
    SimMember member = world.addMember();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    member.stop();

    assertThat(publisher.refusal()).contains("run `kaiku topics convert orders`");
    assertThat(publisher.unknown).isEmpty();
    assertThat(world.keeper(0).warnings()).anyMatch(text -> text.contains("topics convert orders"));
    assertThat(world.skipDays(30).replayToEnd(TOPIC, BEGINNING)).isEqualTo(publisher.acknowledged);

    var one = convert(false);
    var concurrent = convert(false);
    assertWhole();
    assertThat(List.of(one, concurrent))
        .allMatch(client -> client.events.getLast() instanceof RequestEvent.Done);
  }

  @Test
  void aGroupConvertsByItself() {
    storeWithEarlierRelease();
    upgrade(3);

    world.operator().found(world.keepers);

    assertWhole();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void thePowerCanFailDuringAConversion(int keepers) {
    assertThat(IntStream.of(1, 4, 9, 14)).allMatch(step -> convertWithPowerCut(keepers, step));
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

  /** Returns whether the first keeper has needed more than so many operations on its disk. */
  private boolean convertWithPowerCut(int keepers, int operations) {
    storeWithEarlierRelease();
    EarlierKeeper.stop(world, keepers, List.of());
    SimKeeper first = world.keeper(0);
    first.disk.crashAfter(operations);
    try {
      world.keepers.forEach(SimKeeper::start);
      var client = convert(false);
      world.runUntil("the conversion ends", () -> first.hasFailed || isOrdered());
      client.kill();
    } catch (StoreException.Failed e) {
      first.hasFailed = true;
    }
    boolean wasInterrupted = first.hasFailed;
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    convert(false);
    assertWhole();
    return wasInterrupted;
  }

  @Test
  void aBatchAfterAGapIsStoredAgain() {
    storeWithEarlierRelease();
    publisher.mutedTo = peer -> true;
    publisher.publish(1);
    world.run(10);
    publisher.mutedTo = peer -> false;
    publisher.publish(1);
    world.run(300);

    upgrade(1);

    assertWhole();
    assertThat(publisher.acknowledged).hasSize(8);
  }

  @Test
  void aKeeperThatHasLostItsStoreCopiesTheTopicBeforeTheConversion() {
    storeWithEarlierRelease();
    upgrade(3);
    world.run(3_000).keeper(1).wipe();
    var client = convert(false);
    world.run(8_000);
    assertThat(client.events).asString().contains("waits for the keeper " + world.keeper(1).id);

    world.keeper(1).start();

    assertWhole();
  }

  @Test
  void eventsWithoutACopyStopTheConversionUntilAllKeepersHaveGivenThemUp() {
    storeWithEarlierRelease();
    EarlierKeeper.stop(world, 3, List.of());
    SimKeeper survivor = world.keeper(2);
    survivor.ignores = message -> message instanceof Page page && !page.batches().isEmpty();
    world.keepers.forEach(SimKeeper::start);
    world.run(5_000).keeper(0).wipe();
    world.keeper(1).wipe();
    survivor.stop();
    survivor.ignores = message -> false;
    survivor.start();
    world.keeper(0).start();
    SimMember member = world.addMember();
    world.run(5_000);
    survivor.giveUp();
    long unavailable = world.run(12_000).keeper(2).status().report().getUnavailable();
    assertThat(unavailable).as("while a keeper is unreachable").isPositive();

    world.keeper(1).start();
    var client = convert(false);
    world.run(20_000);
    assertThat(client.events.getLast()).asString().contains("are at no keeper");
    assertThat(world.finish(world.startReplay(TOPIC, BEGINNING)).getLast())
        .asString()
        .contains("its next events are unavailable");

    survivor.giveUp();
    world.run(3_000);
    convert(true);
    world.runUntil("the topic is ordered", this::isOrdered);
    assertThat(world.settle().lost()).isEqualTo(unavailable).isEqualTo(member.missed);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void aKeeperThatIsLostForGoodIsLeftOutByForce(int lost) {
    storeWithEarlierRelease();
    upgrade(3);
    world.run(3_000).keeper(lost).wipe();
    world.run(5_000);

    convert(true);
    world.keepers.remove(lost);

    assertWhole();
  }

  @Test
  void aSilentRetiredKeeperIsGivenUpOnlyByForce() {
    storeWithEarlierRelease();
    var retired = new SimKeeper(world, "eu");
    retired.order = SimKeeper.Order.UNLISTED;
    retired.manifest = world.keeper(0).manifest;
    retired.start();
    retired.kill();
    EarlierKeeper.stop(world, 1, List.of(retired));
    world.keeper(0).start();

    var client = convert(false);
    world.run(20_000);
    assertThat(client.events).asString().contains("are gone, force the conversion");
    assertThat(isOrdered()).isFalse();

    convert(true);
    assertWhole();
  }

  @Test
  void settingsThatWereRolledBackShortenNoRetention() {
    storeWithEarlierRelease();
    EarlierKeeper.stop(world, 3, List.of());
    for (SimKeeper keeper : world.keepers) {
      keeper.restart(1, WEEK.withAge(3_600_000));
    }

    convert(false);

    assertWhole();
    assertThat(world.keeper(0).machine().manifest(TOPIC).retention()).isEqualTo(WEEK);
  }
}
