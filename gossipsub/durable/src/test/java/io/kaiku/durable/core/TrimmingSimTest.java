package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.rpc.Trimming.Policy;
import io.kaiku.gossipsub.core.rpc.SubjectFilter;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Work queues, the retention by interest, and a maximum number of events. */
class TrimmingSimTest {
  private static final long YEAR_MS = 365 * DurableWorld.DAY_MS;

  private static TopicSpec specOf(Policy policy, long maxEvents, boolean discardsOldest) {
    return DurableWorld.specOf(
            new Manifest.Retention(YEAR_MS, Long.MAX_VALUE, discardsOldest), Manifest.Access.OPEN)
        .with(
            new TopicSpec.Options(
                policy + " " + maxEvents, List.of(), 0, new Trimming(policy, maxEvents)));
  }

  private static DurableWorld worldOf(
      long seed, int keepers, Policy policy, long maxEvents, boolean discardsOldest) {
    return new DurableWorld(seed).startOrdered(keepers, specOf(policy, maxEvents, discardsOldest));
  }

  private static RequestEvent<Definition> change(
      DurableWorld world, Kind kind, String name, String... subjects) {
    return world.change(new SubscriptionChange.Request(kind, name, List.of(subjects), BEGINNING));
  }

  /** Adds a member to the subscription that is named after its only subject. */
  private static SimMember addMember(DurableWorld world, String subject) {
    return world.addMember(
        member -> {
          member.options =
              new SubscriptionMember.Options(
                  subject,
                  List.of(subject),
                  subject::equals,
                  SubjectFilter::new,
                  BEGINNING,
                  new QueuePolicy(8, 3, 100),
                  "",
                  OriginFilter.UNSTATED,
                  false);
        });
  }

  /** Stores events whose subjects are a and b in turn, so a has the odd numbers. */
  private static void alternate(SimPublisher publisher, int pairs) {
    for (int i = 0; i < 2 * pairs; i++) {
      publisher.publish(i % 3 == 0 ? "" : "k" + i % 7, i % 2 == 0 ? "a" : "b");
    }
    publisher.awaitResults();
    assertThat(publisher.failures()).isEmpty();
  }

  private static void awaitHeld(DurableWorld world, long events) {
    world.runUntil(
        "each keeper holds " + events,
        () ->
            world.keepers.stream()
                .allMatch(keeper -> keeper.status().report().getHeld() == events));
  }

  /** Returns a follower that applies the log, but whose polls are lost. */
  private static SimKeeper isolateFromPolls(DurableWorld world) {
    SimKeeper uninformed = world.followers().getFirst();
    uninformed.tamper =
        message ->
            message instanceof DurableMessage.Read ? new DurableMessage.Defined(0, 0, 0) : message;
    return uninformed;
  }

  private static void openWithout(DurableWorld world, SimKeeper uninformed) {
    var creation =
        new SimClient<>(
            world,
            SubscriptionChange::new,
            new SubscriptionChange.Request(Kind.OPEN, "a", List.of("a"), BEGINNING));
    creation.mutedTo = uninformed.id::equals;
    world.runUntil("it is created", () -> !creation.events.isEmpty());
  }

  private static List<Long> numbersOf(List<Event> events) {
    return events.stream().map(Event::number).sorted().toList();
  }

  private static List<Long> range(long first, long last) {
    return LongStream.rangeClosed(first, last).boxed().toList();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aWorkQueueKeepsWhatIsUnclaimedAndNeverRepeatsWhatIsHandled(int keepers) {
    DurableWorld world = worldOf(1, keepers, Policy.WORK_QUEUE, 0, true);
    SimPublisher publisher = world.addPublisher();
    alternate(publisher, 500);
    SimMember first = addMember(world, "b");
    awaitHeld(world, 500);
    first.stop();
    change(world, Kind.DELETE, "b");
    world.run(2_000).keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.run(12_000);

    assertThat(numbersOf(world.replayToEnd(TOPIC, BEGINNING)))
        .hasSize(500)
        .allMatch(number -> number % 2 == 1);
    SimMember second = addMember(world, "b");
    SimMember other = addMember(world, "a");
    alternate(publisher, 1);
    awaitHeld(world, 0);
    assertThat(numbersOf(second.handled)).containsExactly(1_002L);
    assertThat(other.handled).hasSize(501);
  }

  @Test
  void aReaderOfAnEarlierReleaseGetsUnchangedRecords() {
    DurableWorld world = worldOf(2, 1, Policy.WORK_QUEUE, 0, true);
    alternate(world.addPublisher(), 10);
    addMember(world, "b");
    awaitHeld(world, 10);

    var replay = world.startReplay(TOPIC, BEGINNING);
    replay.tamper =
        message ->
            message instanceof DurableMessage.Read read
                ? new DurableMessage.Read(
                    read.client(),
                    read.request(),
                    0,
                    false,
                    read.cursor(),
                    read.wants(),
                    read.waitMs(),
                    0,
                    false)
                : message;
    assertThat(DurableWorld.eventsOf(world.finish(replay))).hasSize(20);
  }

  @ParameterizedTest
  @CsvSource({"1, WORK_QUEUE", "3, INTEREST"})
  void spaceIsFreedAndAnIdleSubscriptionMissesNothing(int keepers, Policy policy) {
    DurableWorld world = worldOf(3, keepers, policy, 0, true);
    change(world, Kind.OPEN, "c", "c");
    change(world, Kind.OPEN, "b", "b");
    SimPublisher publisher = world.addPublisher(it -> it.paddingBytes = 200);
    change(world, Kind.OPEN, "a", "a");
    addMember(world, "a");
    addMember(world, "b");
    for (int i = 0; i < 40; i++) {
      alternate(publisher, 20);
    }
    awaitHeld(world, 0);
    world.runUntil(
        "the files are deleted",
        () ->
            world.keepers.stream()
                .allMatch(keeper -> keeper.status().report().getBytes() < 40_000));
    world.run(2_000).keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);

    SimMember idle = addMember(world, "c");
    world.runUntil("it is ready", () -> idle.ready);
    publisher.publish("", "c");
    world.runUntil("it has its event", () -> idle.handled.size() == 1);
    assertThat(world.members).allMatch(member -> member.missed == 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void anEventStaysWhileAnySubscriptionIsInterested(int keepers) {
    DurableWorld world = worldOf(4, keepers, Policy.INTEREST, 0, true);
    SimPublisher publisher = world.addPublisher();
    alternate(publisher, 5);
    awaitHeld(world, 0);

    change(world, Kind.OPEN, "audit", "a");
    change(world, Kind.OPEN, "a", "a");
    alternate(publisher, 100);
    SimMember member = addMember(world, "a");
    world.runUntil("it has handled all", () -> member.handled.size() == 100);
    awaitHeld(world.run(5_000), 100);

    change(world, Kind.DELETE, "audit");
    awaitHeld(world, 0);
  }

  @Test
  void aKeeperThatHasMissedASubscriptionDoesNotRemoveItsEvents() {
    DurableWorld world = worldOf(5, 3, Policy.INTEREST, 0, true);
    SimKeeper uninformed = isolateFromPolls(world);
    openWithout(world, uninformed);
    alternate(world.addPublisher(), 10);
    world.run(30_000);
    assertThat(uninformed.status().report().getSubscriptionsList()).isEmpty();
    assertThat(uninformed.status().report().getHeld()).isGreaterThanOrEqualTo(10);

    uninformed.tamper = message -> message;
    awaitHeld(world, 10);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void theOldestEventsAreDiscardedAndDuplicatesDoNotCount(int keepers) {
    DurableWorld world = worldOf(6, keepers, Policy.LIMITS, 3, true);
    world.change(Kind.OPEN, BEGINNING);
    SimPublisher publisher = world.addPublisher();
    for (int i = 0; i < 5; i++) {
      Event original = publisher.publishWithIdOf(null);
      publisher.publishWithIdOf(original);
      publisher.awaitResults();
    }
    awaitHeld(world, 3);

    SimMember member = world.addMember();
    world.runUntil("it has handled all", () -> member.handled.size() == 3 && member.missed > 0);
    assertThat(numbersOf(member.handled)).containsExactly(5L, 7L, 9L);
    assertThat(member.missed).isEqualTo(2);
  }

  @Test
  void aKeeperThatHasMissedASubscriptionDoesNotActOnTheDeletionOfAnother() {
    DurableWorld world = worldOf(13, 3, Policy.INTEREST, 0, true);
    change(world, Kind.OPEN, "old", "a");
    alternate(world.addPublisher(), 10);
    awaitHeld(world, 10);
    SimKeeper uninformed = isolateFromPolls(world.run(5_000));
    openWithout(world, uninformed);
    change(world, Kind.DELETE, "old");
    world.run(30_000);
    uninformed.tamper = message -> message;

    SimMember member = addMember(world.run(60_000), "a");
    world.runUntil("it has handled all", () -> member.handled.size() == 10);
  }

  @Test
  void aNewKeeperKnowsWhatADeletedSubscriptionHasHandled() {
    var limits = new Manifest.Retention(YEAR_MS, 20_000, true);
    DurableWorld world =
        new DurableWorld(14).startOrdered(3, specOf(Policy.WORK_QUEUE, 100, true).with(limits));
    SimPublisher publisher = world.addPublisher(it -> it.paddingBytes = 100);
    publisher.publish("", "rare");
    SimMember member = addMember(world, "b");
    for (int round = 1; round <= 10; round++) {
      range(1, 50).forEach(number -> publisher.publish("", "b"));
      int expected = 50 * round;
      world.runUntil("it has handled them", () -> member.handled.size() == expected);
      awaitHeld(world, 1);
    }
    member.stop();
    change(world, Kind.DELETE, "b");

    SimKeeper replaced = world.followers().getFirst();
    replaced.wipe();
    replaced.start();
    world.run(90_000);
    awaitHeld(world, 1);
    assertThat(numbersOf(world.replayAt(replaced, TOPIC))).containsExactly(1L);
  }

  @Test
  void theSizeLimitCountsTheRetainedEventsByTheirOwnSize() {
    var limits = new Manifest.Retention(YEAR_MS, 10_000, true);
    DurableWorld world =
        new DurableWorld(15).startOrdered(1, specOf(Policy.WORK_QUEUE, 0, true).with(limits));
    SimPublisher publisher = world.addPublisher();
    range(1, 50).forEach(number -> publisher.publish("", "a"));
    addMember(world, "b");
    publisher.paddingBytes = 1_000;
    for (int i = 0; i < 50; i++) {
      publisher.publish("", "b");
      world.run(1_000);
    }
    awaitHeld(world.run(10_000), 50);

    range(1, 20).forEach(number -> publisher.publish("", "a"));
    awaitHeld(world, 9);
    assertThat(numbersOf(world.replayToEnd(TOPIC, BEGINNING))).isEqualTo(range(112, 120));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void theSpaceBetweenWaitingEventsIsFreed(int keepers) {
    DurableWorld world = worldOf(16, keepers, Policy.WORK_QUEUE, 0, true);
    change(world, Kind.OPEN, "rare", "rare");
    SimPublisher publisher = world.addPublisher(it -> it.paddingBytes = 200);
    addMember(world, "a");
    for (int batch = 0; batch < 90; batch++) {
      // A waiting event shares its record with handled ones on both sides.
      for (int index = 0; index < 20; index++) {
        publisher.publish("", batch % 30 == 0 && index == 10 ? "rare" : "a");
      }
      world.run(500);
    }
    world.runUntil(
        "the files are deleted",
        () ->
            world.keepers.stream()
                .allMatch(keeper -> keeper.status().report().getBytes() < 60_000));
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    if (keepers > 1) {
      world.run(20_000).followers().getFirst().wipe();
      world.keepers.forEach(SimKeeper::start);
    }
    awaitHeld(world.run(60_000), 3);

    assertThat(numbersOf(world.replayToEnd(TOPIC, BEGINNING))).containsExactly(11L, 611L, 1_211L);
    SimMember late = addMember(world, "rare");
    publisher.publish("", "rare");
    world.runUntil("it has its events", () -> late.handled.size() == 4);
    assertThat(late.missed).isZero();
    assertThat(world.keepers)
        .allMatch(keeper -> keeper.losses().isEmpty() && keeper.status().report().getBehind() == 0);
  }

  @Test
  void interpolatedDuplicatesNeverDiscardTooMuch() {
    DurableWorld world = worldOf(7, 1, Policy.LIMITS, 700, true);
    SimPublisher publisher = world.addPublisher();
    for (int i = 0; i < 1_000; i++) {
      Event original = publisher.publishWithIdOf(null);
      for (int repeats = world.random.nextInt(i % 100 < 50 ? 2 : 6); repeats > 0; repeats--) {
        publisher.publishWithIdOf(original);
      }
    }
    publisher.awaitResults();

    assertThat(world.replayToEnd(TOPIC, BEGINNING).size()).isBetween(700, 750);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void handledEventsDoNotDisplaceAWaitingOne(int keepers) {
    DurableWorld world = worldOf(8, keepers, Policy.WORK_QUEUE, 10, true);
    SimPublisher publisher = world.addPublisher();
    publisher.publish("", "rare");
    SimMember member = addMember(world, "a");
    for (int round = 1; round <= 20; round++) {
      range(1, 5).forEach(number -> publisher.publish("", "a"));
      int expected = 5 * round;
      world.runUntil("it has handled them", () -> member.handled.size() == expected);
      world.run(1_000);
    }
    awaitHeld(world, 1);

    assertThat(numbersOf(world.replayToEnd(TOPIC, BEGINNING))).containsExactly(1L);
    assertThat(
            Hold.allOf(world.skipDays(4).skipDays(4).keeper(0).status().report().getHealth())
                .getFirst()
                .kind())
        .isEqualTo(Hold.Kind.UNCLAIMED);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aFullQueueRefusesForGoodAndTakesEventsAgainInTheSameStream(int keepers) {
    DurableWorld world = worldOf(9, keepers, Policy.WORK_QUEUE, 3, false);
    SimPublisher publisher = world.addPublisher();
    for (int i = 0; i < 6; i++) {
      publisher.publish("", "a");
      publisher.awaitResults();
    }
    assertThat(publisher.unknown).isEmpty();
    assertThat(publisher.notStored).hasSize(3).allMatch(cause -> cause.contains("maximum number"));

    SimMember member = addMember(world, "a");
    awaitHeld(world, 0);
    publisher.publish("", "a");
    world.run(40_000);
    assertThat(numbersOf(member.handled)).containsExactly(1L, 2L, 3L, 7L);
    assertThat(publisher.receipts.getLast().first()).isEqualTo(4);
  }

  @Test
  void aFullQueueStoresOrRefusesARunAsAWhole() {
    SimPublisher publisher = worldOf(9, 1, Policy.WORK_QUEUE, 2, false).addPublisher();
    var followers = new BitSet();
    followers.set(3, 5);

    publisher.publishLarge(5, followers);

    assertThat(numbersOf(publisher.acknowledged)).containsExactly(1L, 2L);
    assertThat(publisher.notStored).hasSize(1);
  }

  @Test
  void aDeadLetterCanBeRetriedForAWeek() {
    DurableWorld world = worldOf(10, 1, Policy.WORK_QUEUE, 0, true);
    SimMember member = world.addMember(it -> it.isPoison = event -> true);
    world.addPublisher().store(1);
    world.runUntil("it is given up", () -> !member.givenUp.isEmpty());
    NeededEventsSimTest.storeLetter(world, member, "billing");
    awaitHeld(world, 0);
    world.run(60_000);
    assertThat(world.keeper(0).status().report().getHealth().getOpenLetters()).isEqualTo(1);

    world.skipDays(8).skipDays(8);
    assertThat(world.keeper(0).status().report().getHealth().getOpenLetters()).isZero();
  }

  @Test
  void theSubjectsInAWorkQueueChangeOnlyWithANewPosition() {
    DurableWorld world = worldOf(11, 1, Policy.WORK_QUEUE, 0, true);
    alternate(world.addPublisher(), 10);
    SimMember member = addMember(world, "a");
    awaitHeld(world, 10);

    assertThat(change(world, Kind.JOIN, "a", "a", "b").toString()).contains("is a work queue");
    change(world, Kind.RECREATE, "a", "a", "b");
    assertThat(world.keeper(0).status().report().getHeld()).isEqualTo(10);
    assertThat(member.handled).hasSize(10);
  }

  @Test
  void aClientThatDoesNotKnowTheRulesCannotRemoveThem() {
    DurableWorld world = worldOf(12, 1, Policy.WORK_QUEUE, 5, true);
    TopicEntry entry = world.operator().find(TOPIC);
    TopicSpec.Options options = entry.spec().options();
    TopicSpec unaware =
        entry.spec().withStatedAge().with(new TopicSpec.Options(options.text(), List.of(), 1));
    world.operator().perform(CatalogueRequest.change(TOPIC, entry.version(), unaware));

    TopicEntry changed = world.operator().find(TOPIC);
    assertThat(changed.spec().options().trimming()).isEqualTo(options.trimming());
    assertThat(
            world
                .operator()
                .ask(
                    CatalogueRequest.change(
                        TOPIC, changed.version(), specOf(Policy.LIMITS, 0, true)))
                .text())
        .contains("cease to be one");
  }

  @Test
  void faultsLoseNoNeededEvent() {
    SeedRunner.each(4, TrimmingSimTest::runWithFaults);
  }

  @Test
  @Tag("long")
  void manyFaultsLoseNoNeededEvent() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 60), TrimmingSimTest::runWithFaults);
  }

  /** One subscription works throughout, one is created among the faults, and works after them. */
  private static void runWithFaults(long seed) {
    Policy policy = seed % 2 == 0 ? Policy.INTEREST : Policy.WORK_QUEUE;
    DurableWorld world = worldOf(seed, seed % 4 < 2 ? 3 : 1, policy, 0, true);
    change(world, Kind.OPEN, "a", "a");
    SimPublisher publisher = world.addPublisher();
    addMember(world, "a");
    addMember(world, "a");
    var faults = new RandomFaults(world);
    faults.movesKeeperClock = false;
    Set<Long> needed = new HashSet<>();
    boolean hasSecond = false;
    for (int round = 0; round < 12; round++) {
      faults.disturb();
      for (int i = 0; i < 60 && publisher.isAlive(); i++) {
        // Some seeds have long runs of handled events, whose files are deleted.
        String subject = world.random.nextInt(seed % 3 == 0 ? 2 : 100) > 0 ? "a" : "b";
        publisher.publish("k" + world.random.nextInt(20), subject);
        if (subject.equals("a") || hasSecond || policy == Policy.WORK_QUEUE) {
          needed.add(publisher.published);
        }
        world.run(world.random.nextInt(200));
      }
      hasSecond =
          hasSecond
              || (round > 3 && change(world, Kind.OPEN, "b", "b") instanceof RequestEvent.Done);
      if (world.random.nextBoolean()) {
        faults.heal();
      }
    }
    faults.heal();
    addMember(world.run(20_000), "b");
    world.run(40_000);
    awaitHeld(world, 0);

    Set<Long> handled = new HashSet<>();
    world.members.forEach(member -> handled.addAll(numbersOf(member.handled)));
    List<Long> expected = new ArrayList<>(numbersOf(publisher.acknowledged));
    expected.retainAll(needed);
    assertThat(handled).containsAll(expected);
  }
}
