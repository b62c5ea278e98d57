package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.DAY_MS;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static io.kaiku.durable.core.SimOperator.planOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Ordered topics after faults that destroy data. What is lost is reported, and no place gets a
 * second event unnoticed.
 */
class OrderedRecoverySimTest {

  @ParameterizedTest
  @ValueSource(ints = {0, 30})
  void aRollbackWhileTheOtherCopyIsAwayIsReportedWhenThatReturns(int laterEntries) {
    rollBack(1, laterEntries);
  }

  @Test
  @Tag("long")
  void everySuchRollbackIsReported() {
    SeedRunner.each(60, seed -> rollBack(seed, (int) (seed * seed % 37)));
  }

  private static void rollBack(long seed, int laterEntries) {
    var world = DurableWorld.ordered(seed, 3);
    SimPublisher publisher = world.addPublisher();
    publisher.store(2);
    SimKeeper rolledBack = world.run(200).keeper(1);
    SimDisk disk = rolledBack.disk.copy();
    SimLogFiles log = rolledBack.logFiles.copy();
    world.keeper(2).kill();
    publisher.store(3);
    world.run(1_100).processes.forEach(SimProcess::kill);
    rolledBack.disk = disk;
    rolledBack.logFiles = log;
    world.processes.stream().skip(1).forEach(SimProcess::start);
    SimKeeper leader = world.awaitLeader();
    for (int i = 0; i < laterEntries; i++) {
      publisher.store(1);
    }

    SimKeeper witness = world.run(1_000).keeper(0);
    witness.start();
    world.run(3_000);

    assertThat(witness.losses()).singleElement().asString().contains("may have the only copy");
    assertThat(leader.losses()).singleElement().asString().contains(witness.id.toString());
    assertThat(world.verdictOfReplay().lost()).isEqualTo(3);
    world.processes.forEach(SimProcess::kill);
    witness.force();
    witness.start();
    // It may have applied later entries before it was stopped.
    assertThat(world.replayAt(witness, TOPIC))
        .startsWith(publisher.acknowledged.subList(0, 5).toArray(Event[]::new));
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "3, 0"})
  void clientsReportAWipedKeeperIfItHadTheOnlyCopy(int keepers, int reports) {
    var world = DurableWorld.ordered(1, keepers);
    SimPublisher publisher = world.addPublisher();
    publisher.store(2);
    world.keeper(0).kill();
    world.keeper(0).start();
    world.run(3_000);
    assertThat(publisher.lostStores).isZero();

    world.keeper(0).wipe();
    world.keeper(0).start();
    world.run(5_000);

    assertThat(publisher.lostStores).isEqualTo(reports);
  }

  @Test
  void aWipedLoneKeeperRenewsNoLeaseThatItHasSuperseded() {
    var world = new DurableWorld(1);
    world.startKeepers(1, SimKeeper.Order.TOPIC, DurableWorld.WEEK, Manifest.Access.OPEN);
    SimMember late = world.addMember();
    world.addPublisher();
    world.run(3_000).keeper(0).wipe();
    late.mutedTo = peer -> true;
    world.keeper(0).start();
    SimMember newcomer = world.addMember();
    world.publishFor(4_000);
    assertThat(newcomer.handled).isNotEmpty();
    late.mutedTo = peer -> false;
    long fenced = world.publishFor(10_000).checker.verdict().fenced();

    assertThat(world.publishFor(10_000).settle().fenced()).isEqualTo(fenced);
  }

  @Test
  void aWipedLoneKeeperGivesAwayNoLeaseThatMayStillBeValid() {
    var world = new DurableWorld(1);
    world.startKeepers(1, SimKeeper.Order.TOPIC, DurableWorld.WEEK, Manifest.Access.OPEN);
    world.addMember();
    SimMember late = world.addMember();
    world.addPublisher();
    world.run(3_000).keeper(0).wipe();
    world.run(1_000).keeper(0).start();

    late.mutedTo = peer -> true;
    world.publishFor(5_000);
    late.mutedTo = peer -> false;
    world.publishFor(15_000);

    assertThat(world.settle()).matches(Verdict::isExactlyOnce).returns(0L, Verdict::fenced);
    assertThat(late.handled).isNotEmpty();
  }

  @Test
  void aTruncatedLogIsReplacedBeforeItVotes() {
    var world = DurableWorld.ordered(1, 3);
    SimKeeper truncated = world.run(200).keeper(1);
    long end = truncated.logFiles.lastIndex();
    world.keeper(2).kill();
    world.addPublisher().store(3);
    world.run(1_200).keepers.forEach(SimKeeper::kill);
    truncated.logFiles.truncate(end);
    truncated.start();
    world.keeper(2).start();

    assertThat(world.run(4_000).leader()).isEmpty();
    world.keeper(0).start();
    world.operator().await(planOf(world.keepers, ""));
    world.keepers.forEach(world::assertComplete);
  }

  private static RequestEvent<Optional<TopicEntry>> find(DurableWorld world, String topic) {
    var client =
        new SimClient<>(
            world,
            topic,
            (config, random) -> new CatalogueSession<Optional<TopicEntry>>(config),
            CatalogueOperations.find());
    world.runUntil("the lookup has ended", () -> !client.events.isEmpty());
    client.kill();
    return client.events.getFirst();
  }

  @Test
  void forceKeepsTheSurvivorsLogAndStopsTheOldMajority() {
    var world = DurableWorld.ordered(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.addMember();
    publisher.store(2);
    SimKeeper survivor = world.run(1_000).keeper(2);
    survivor.isLogStalled = true;
    Event unapplied = publisher.publishWithIdOf(null);
    world.run(300).keepers.forEach(SimKeeper::cutPower);
    survivor.isLogStalled = false;
    survivor.force();
    survivor.start();
    world.run(1_000);
    publisher.publishWithIdOf(unapplied);
    publisher.store(2);

    List<SimKeeper> old = world.keepers.subList(0, 2);
    old.forEach(SimKeeper::start);
    world.publishFor(2_000);
    assertThat(old)
        .allSatisfy(
            keeper -> assertThat(keeper.losses()).singleElement().asString().contains("by force"));
    assertThat(find(world, TOPIC)).isInstanceOf(RequestEvent.Done.class);
    assertThat(find(world, "new")).asString().contains("does not exist");
    old.forEach(SimKeeper::wipe);
    old.forEach(SimKeeper::start);
    world.run(3_500).operator().found(world.keepers.reversed());

    assertThat(world.settle()).matches(Verdict::isAtLeastOnce);
    assertThat(publisher.failures()).isEmpty();
    world.keepers.forEach(world::assertComplete);
  }

  @Test
  void aRestoredLoneKeeperReportsTheLossAndItsConsumersSkipNothingNew() {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper keeper = world.keeper(0);
    SimPublisher publisher = world.addPublisher(it -> it.keys = 1_000_000);
    world.addMember();
    publisher.store(2);
    world.run(500).keeper(0).stop();
    SimDisk backup = keeper.disk.copy();
    keeper.start();
    publisher.store(5);
    world.run(1_000);
    long version = keeper.status().version();
    // Only a publisher that continues its stream can tell what is missing.
    publisher.publish(1);
    world.run(0);
    keeper.restore(backup);
    keeper.start();
    publisher.store(2);

    assertThat(world.settle()).matches(Verdict::isAtLeastOnce);
    assertThat(keeper.losses()).singleElement().asString().contains("5 acknowledged events");
    assertThat(keeper.status().version()).isGreaterThan(version);
    assertThat(world.verdictOfReplay()).isEqualTo(new Verdict(10, 5, 0, 0, 0, 0));
  }

  /** Each crash begins a term, so the restored store may begin one that the consumer has passed. */
  @ParameterizedTest
  @CsvSource({"0, 0", "0, 2", "1, 2", "2, 0", "2, 2"})
  void aRunningConsumerReturnsItsPositionToARestoredLoneKeeper(int crashes, int laterEvents) {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper keeper = world.keeper(0);
    SimPublisher publisher = world.addPublisher(it -> it.keys = 1_000_000);
    SimMember first = world.addMember();
    world.run(1_000);
    first.stop();
    publisher.store(20);
    world.run(500).keeper(0).stop();
    SimDisk backup = keeper.disk.copy();
    keeper.start();
    SimMember second = world.addMember();
    for (int i = 0; i < crashes; i++) {
      world.settle();
      keeper.kill();
      keeper.start();
      publisher.store(1);
    }
    world.settle();
    keeper.restore(backup);
    keeper.start();
    publisher.store(laterEvents);
    world.settle();

    second.stop();
    world.addMember();
    publisher.store(1);

    assertThat(world.settle()).isEqualTo(new Verdict(21 + crashes + laterEvents, 0, 0, 0, 0, 0));
  }

  @Test
  void aMemberThatIsRestoredFromItsTimeAloneServesNobody() {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper founder = world.keeper(0);
    SimPublisher publisher = world.addPublisher();
    publisher.store(2);
    SimDisk backup = founder.disk.copy();
    world.operator().found(List.of(founder, world.addKeeper("us"), world.addKeeper("ap")));
    founder.restore(backup);
    founder.start();
    world.run(6_000);
    publisher.store(2);
    founder.stop();
    founder.start();
    world.run(1_000);
    publisher.store(2);

    assertThat(founder.machine().problem())
        .get()
        .asString()
        .contains("start it with an empty store");
    world.assertComplete(world.keeper(1));
  }

  @Test
  void aDamagedLoneKeeperGoesOn() {
    SeedRunner.each(3, OrderedRecoverySimTest::damageLoneKeeper);
  }

  @Test
  @Tag("long")
  void anyDamageLetsALoneKeeperGoOn() {
    SeedRunner.each(300, OrderedRecoverySimTest::damageLoneKeeper);
  }

  private static void damageLoneKeeper(long seed) {
    var world = DurableWorld.ordered(seed, 1);
    SimKeeper keeper = world.keeper(0);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(world.random.nextInt(2_000, 8_000));
    if (world.random.nextBoolean()) {
      keeper.stop();
    }
    keeper.cutPower();
    for (String file = "reserve"; file.equals("reserve"); ) {
      file = world.random.nextBoolean() ? keeper.disk.flipBit() : keeper.disk.truncateRandomFile();
    }
    keeper.start();
    publisher.store(1);
    var replay = world.startReplay(TOPIC, BEGINNING);
    for (int i = 0; i < 2; i++) {
      world.run(1_000).keeper(0).giveUp();
    }

    List<Event> events = world.read(world.finish(replay));
    Verdict verdict = world.checker.verdictOf(events);
    assertThat(events).endsWith(publisher.acknowledged.getLast());
    assertThat(verdict).isEqualTo(new Verdict(publisher.published, verdict.lost(), 0, 0, 0, 0));
    assertThat(keeper.events)
        .as("the report of %s", verdict)
        .matches(
            all ->
                verdict.lost() == 0
                    || all.stream()
                        .anyMatch(
                            event ->
                                event instanceof KeeperEvent.Loss
                                    || event instanceof KeeperEvent.Damaged));
  }

  @Test
  void aCheckpointWithAWrongClockHidesNoLaterRecords() {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper keeper = world.keeper(0);
    SimPublisher publisher = world.addPublisher();
    publisher.store(1);
    keeper.clockErrorMs = -DAY_MS;
    world.run(6_000);
    keeper.clockErrorMs = 0;
    publisher.store(1);
    keeper.kill();
    keeper.start();

    world.assertComplete(keeper);
  }

  @Test
  void aLoneKeeperThatStartsWithAClockFarBehindTakesNoEvents() {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper keeper = world.run(1_000).keeper(0);
    keeper.stop();
    keeper.clockErrorMs = -30 * DAY_MS;
    keeper.start();

    assertThat(world.addPublisher().refusal()).contains(Refusal.CLOCK_BEHIND.text());
  }
}
