package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SubscriptionSimTest {
  private final DurableWorld world = new DurableWorld(1, 3);
  private final SimPublisher publisher = world.addPublisher();

  private static SubscriptionMember.Options options(
      List<String> subjects, long startMs, int concurrency) {
    return new SubscriptionMember.Options(
        "billing",
        subjects,
        subject -> subjects.isEmpty() || subjects.contains(subject),
        StartPoint.atTime(startMs),
        new QueuePolicy(concurrency, 3, 100),
        "");
  }

  /** Keepers vote only after their first lease period. */
  @BeforeEach
  void awaitTheKeepers() {
    world.run(Leases.DURATION_MS);
  }

  @Test
  void aServiceThatWasDownReceivesEverythingThatItMissedInOrder() {
    SimMember member =
        world.addMember(it -> it.options = options(List.of(), SubscriptionChange.BEGINNING, 1));
    world.publishFor(3_000);
    member.stop();
    world.publishFor(60_000);
    member.start();
    world.publishFor(2_000);

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.handled).extracting(Event::number).isSorted().hasSize((int) publisher.stored);
  }

  @Test
  void aLoneKeeperAndItsMemberResumeAtOnceAfterARestart() {
    var lone = new DurableWorld(1, 1);
    SimPublisher writer = lone.addPublisher();
    SimMember member = lone.addMember();
    lone.publishFor(2_000);
    member.stop();
    lone.publishFor(1_000).run(100).keeper(0).cutPower();
    lone.keeper(0).start();
    member.start();

    assertThat(lone.runUntil("it has caught up", () -> member.handled.size() == writer.stored))
        .isLessThan(1_000);
    assertThat(lone.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aRollingRestartOfMembersAndKeepersRepeatsNothing() {
    IntStream.range(0, 3).forEach(i -> world.addMember());
    world.publishFor(5_000);
    for (int i = 0; i < 3; i++) {
      assertThat(world.members.get(i).stop()).isLessThan(500);
      world.publishFor(1_000).members.get(i).start();
      world.publishFor(1_000).keeper(i).restart(world.keeper(i).manifest);
      world.publishFor(11_000);
    }

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(world.members).allMatch(member -> member.handled.size() > publisher.stored / 8);
  }

  @Test
  void theBucketsOfAKilledMemberMoveAfterOneLease() {
    SimMember killed = world.addMember();
    SimMember survivor = world.addMember();
    world.publishFor(3_000).run(1_000);
    killed.kill();
    publisher.publish(200);

    assertThat(
            world.runUntil(
                "all are handled",
                () ->
                    killed.handled.size() + survivor.handled.size() == publisher.stored
                        && publisher.open.isEmpty()))
        .isBetween(9_000L, 11_500L);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aMemberInAMinorityPausesBeforeAnotherTakesOver() {
    SimMember isolated = world.addMember();
    world.addMember();
    world.publishFor(3_000).partition(isolated, world.keeper(0));
    world.publishFor(20_000);

    assertThat(world.run(1_000).checker.verdict())
        .matches(verdict -> verdict.isAtLeastOnce() && verdict.fenced() == 0);
    world.net.heal();
    int before = isolated.handled.size();
    world.publishFor(5_000);
    assertThat(isolated.handled).hasSizeGreaterThan(before);
  }

  @Test
  void aFrozenMemberStartsNoHandlerWithItsOldLease() {
    SimMember frozen = world.addMember(it -> it.maxHandlerMs = 2_000);
    world.publishFor(10_000);
    frozen.freeze();
    world.addMember();
    world.publishFor(15_000);
    frozen.thaw();

    assertThat(world.settle()).matches(verdict -> verdict.isAtLeastOnce() && verdict.fenced() == 0);
  }

  @Test
  void aFailingEventIsRetriedWithBackOffAndThenBecomesADeadLetter() {
    SimMember member = world.addMember(it -> it.isPoison = event -> event.number() == 1);
    world.run(2_000);
    publisher.publish("poisoned", "");
    publisher.publish("poisoned", "");
    publisher.publish("other", "");

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.deadLetters).extracting(Event::number).containsExactly(1L);
    assertThat(member.handled).extracting(Event::number).containsExactly(3L, 2L);
    assertThat(member.failedCallsMs).hasSize(3);
    assertThat(member.failedCallsMs.get(2) - member.failedCallsMs.get(1))
        .isGreaterThanOrEqualTo(200);
  }

  @Test
  void thePositionWaitsUntilADeadLetterIsStored() {
    SimMember member =
        world.addMember(
            it -> {
              it.isPoison = event -> event.number() == 1;
              it.storesDeadLetters = false;
            });
    world.publishFor(5_000);
    member.stop();
    member.storesDeadLetters = true;
    member.start();

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.deadLetters).hasSize(1);
  }

  @Test
  void aSubscriptionFromNowGetsOnlyLaterEventsWhateverItsLaterMembersAsk() {
    long before = world.publishFor(2_000).run(1_000).checker.verdict().acknowledged();
    SimMember first =
        world.addMember(it -> it.options = options(List.of(), SubscriptionChange.NOW, 1));
    world.runUntil("it is ready", () -> first.ready);
    first.stop();
    world.publishFor(2_000);
    SimMember second =
        world.addMember(it -> it.options = options(List.of(), SubscriptionChange.NOW, 1));

    assertThat(world.settle().lost()).isEqualTo(before);
    assertThat(second.handled.getFirst().number()).isEqualTo(before + 1);
  }

  @Test
  void concurrentCreationsSkipNothingThatFollowsTheFirst() {
    SeedRunner.each(3, SubscriptionSimTest::createConcurrently);
  }

  @Test
  @Tag("long")
  void concurrentCreationsSkipNothingInFurtherHistories() {
    SeedRunner.each(10, SubscriptionSimTest::createConcurrently);
  }

  private static void createConcurrently(long seed) {
    var other = new DurableWorld(seed, 3);
    SimPublisher writer = other.addPublisher();
    other.run(500).net.latency(Latency.uniform(1, 400));
    for (int i = 0; i < 3; i++) {
      other.addMember(it -> it.options = options(List.of(), SubscriptionChange.NOW, 1));
      other.keeper(i).clockErrorMs = other.random.nextInt(-60_000, 60_000);
      other.run(other.random.nextInt(600));
    }
    other.runUntil("one is ready", () -> other.members.stream().anyMatch(member -> member.ready));
    writer.publish(5);

    assertThat(other.settle())
        .matches(verdict -> verdict.isAtLeastOnce() && verdict.acknowledged() == 5);
  }

  @Test
  void aResetReplaysFromATimeAlsoWhenAKeeperHasMissedIt() {
    SimMember member = world.addMember();
    long before = world.publishFor(2_000).run(1_000).checker.verdict().acknowledged();
    long timeMs = DurableWorld.EPOCH_MS + world.net.nowMs() - 500;
    long total = world.publishFor(2_000).settle().acknowledged();
    world.keeper(2).kill();

    assertThat(world.change(Kind.RESET, timeMs)).isInstanceOf(RequestEvent.Done.class);
    world.keeper(2).start();
    assertThat(world.settle().repeated()).isEqualTo(total - before);
    assertThat(member.failure).isEmpty();
    assertThat(world.replay(timeMs)).hasSize((int) (total - before));
  }

  @Test
  void optionsChangeWithoutAResetAndReachAKeeperThatHasMissedThem() {
    world.addMember();
    world.publishFor(2_000).settle();
    assertThat(open("first")).isEqualTo("first");
    world.keeper(2).kill();

    assertThat(open("changed")).isEqualTo("changed");
    world.keeper(2).start();
    world.run(5_000).keeper(0).cutPower();
    world.keeper(1).cutPower();
    world.keeper(0).start();

    assertThat(open("")).isEqualTo("changed");
    world.keeper(1).start();
    assertThat(world.settle().repeated()).isZero();
    world.change(Kind.RESET, 0);
    assertThat(open("")).isEqualTo("changed");
    world.change(Kind.DELETE, 0);
    assertThat(open("")).isEmpty();
  }

  /** Opens the subscription with options, and returns those that it then has. */
  private String open(String options) {
    var request =
        new SubscriptionChange.Request(
            Kind.OPEN, "billing", List.of(), StartPoint.atTime(0), options);
    return ((RequestEvent.Done<Definition>) world.change(request)).result().options().text();
  }

  @Test
  void aRequestedCommitIsConfirmedOnlyOnceAMajorityHasIt() {
    SimMember member = world.addMember();
    world
        .publishFor(1_000)
        .runUntil("all are handled", () -> member.handled.size() == publisher.stored);
    member.mutedTo = keeper -> !keeper.equals(world.keeper(0).id);

    member.command(new SubscriptionMember.Commit(7));
    world.run(1_000);
    assertThat(member.committedToken).isZero();
    member.mutedTo = keeper -> false;
    world.runUntil("it is confirmed", () -> member.committedToken == 7);
    member.kill();

    world.addMember();
    assertThat(world.run(2 * Leases.DURATION_MS).settle().repeated()).isZero();
  }

  @Test
  void aMemberSendsLessToKeepersThatRespondLate() {
    world.keepers.forEach(keeper -> keeper.ignores = DurableMessage.Quiesce.class::isInstance);
    SimMember member = world.addMember();
    world.publishFor(1_000).run(5_000);
    long idleBytes = sentWithin(member, 30_000);

    world.running().forEach(keeper -> keeper.delayMs = message -> 4_000);
    world.run(15_000);

    assertThat(sentWithin(member, 30_000)).isLessThan(idleBytes * 2 / 3);
    assertThat(world.publishFor(1_000).settle()).matches(Verdict::isExactlyOnce);
  }

  private long sentWithin(SimMember member, long durationMs) {
    long before = member.sentBytes;
    world.run(durationMs);
    return member.sentBytes - before;
  }

  @Test
  void aDeletedSubscriptionStopsItsMembersAndCanBeCreatedAgain() {
    SimMember member = world.addMember();
    long total = world.publishFor(2_000).settle().acknowledged();

    assertThat(world.change(Kind.DELETE, 0)).isInstanceOf(RequestEvent.Done.class);
    world.run(1_000);
    assertThat(member.failure).contains("has been deleted");
    assertThat(world.change(Kind.DELETE, 0))
        .isEqualTo(
            new RequestEvent.Failed<>(
                CatalogueReply.Outcome.NOT_FOUND, "the subscription billing does not exist"));

    world.addMember();
    assertThat(world.settle().repeated()).isEqualTo(total);
  }

  @Test
  void aMemberIsNotReadyWhileOnlyOneKeeperHasTheSubscription() {
    world.keeper(0).mutedTo = world.seeds()::contains;
    SimMember creator = world.addMember();
    creator.delayMs = message -> message instanceof Define ? 500 : 0;
    world.run(600).partition(creator, world.keeper(0));
    world.run(1_000);
    creator.kill();
    world.net.heal();
    assertThat(world.keepers)
        .extracting(keeper -> keeper.status().report().getSubscriptionsList().size())
        .containsExactly(1, 0, 0);
    world.keeper(2).kill();
    SimMember member = world.addMember();

    world.run(5_000);
    assertThat(member.ready).isFalse();
    world.keeper(0).mutedTo = peer -> false;
    world.runUntil("it is ready", () -> member.ready);
  }

  @Test
  void aClaimWithAHugeTokenDoesNotBlockLaterMembers() {
    SimMember hostile = world.addMember();
    hostile.tamper =
        message ->
            message instanceof Heartbeat beat
                ? new Heartbeat(
                    beat.client(),
                    beat.request(),
                    beat.name(),
                    beat.generation(),
                    true,
                    false,
                    List.of(new Claim(-1, 2 * Batch.MAX_NUMBER, true)),
                    Map.of(),
                    null,
                    null,
                    SubscriptionDetails.Load.UNKNOWN,
                    0)
                : message;
    world.run(2_000);
    hostile.kill();
    world.addMember();

    assertThat(world.publishFor(2_000).settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aMemberWithOtherSubjectsIsRefused() {
    SimMember placed = world.addMember(it -> it.options = options(List.of("placed"), 0, 1));
    world.run(1_000);
    SimMember paid = world.addMember(it -> it.options = options(List.of("paid"), 0, 1));
    publisher.publish("a", "paid");
    publisher.publish("a", "placed");
    world.settle();

    assertThat(paid.failure).contains("filters by the subjects [placed]");
    assertThat(placed.handled).extracting(Event::number).containsExactly(2L);
  }

  @Test
  void aNearestKeeperThatLagsOnlyDelays() {
    world.addMember();
    world.keeper(0).disk.capacity(world.keeper(0).disk.used());
    publisher.paddingBytes = 10_000;
    world.publishFor(5_000).run(30_000);

    assertThat(world.keeper(0).status().report().getHeld()).isZero();
    assertThat(world.checker.verdict())
        .matches(verdict -> verdict.isExactlyOnce() && verdict.acknowledged() > 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"withholds", "forges", "reorders"})
  void aNearestKeeperThatCheatsOnlyDelays(String fault) {
    world.keeper(0).tamper =
        message ->
            message instanceof Page page
                ? new Page(
                    page.client(),
                    page.request(),
                    page.changes(),
                    switch (fault) {
                      case "withholds" -> List.of();
                      case "forges" ->
                          page.batches().stream().map(PublishingSimTest::corrupted).toList();
                      default -> page.batches().reversed();
                    },
                    page.truncated())
                : message;
    world.publishFor(3_000).addMember();
    world.publishFor(3_000);

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aReplayMergesPublishersByTimeAndIsTheSameEachTime() {
    SimPublisher second = world.addPublisher();
    List<String> order = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      SimPublisher next = world.random.nextBoolean() ? publisher : second;
      world.run(500);
      next.publish(1);
      order.add(next.name());
    }
    world.settle();

    assertThat(world.replay(SubscriptionChange.BEGINNING))
        .extracting(Event::publisher)
        .isEqualTo(order);
  }

  @Test
  void aMemberThatStopsDuringItsLastCallsLeavesNoLag() {
    var lone = new DurableWorld(1, 1);
    SimPublisher source = lone.addPublisher();
    IntStream.range(0, 20).forEach(i -> source.publish("", ""));
    lone.run(1_000);
    SimMember member =
        lone.addMember(
            each -> {
              each.maxHandlerMs = 1;
              each.options =
                  new SubscriptionMember.Options(
                      "billing",
                      List.of(),
                      subject -> true,
                      StartPoint.atTime(SubscriptionChange.BEGINNING),
                      new QueuePolicy(20, 3, 100),
                      "");
              each.isPoison =
                  event -> {
                    each.command(new SubscriptionMember.Stop());
                    return false;
                  };
            });

    lone.runUntil("it has stopped", () -> member.stopped);

    assertThat(member.handled).hasSize(20);
    assertThat(lone.keeper(0).status().report().getSubscriptionsList().getFirst().getLag())
        .isZero();
  }
}
