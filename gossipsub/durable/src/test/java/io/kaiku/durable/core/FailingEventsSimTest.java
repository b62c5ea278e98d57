package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Events that fail, hang or crash their consumer, and what an operator does about them. */
class FailingEventsSimTest {
  private static final QueuePolicy PATIENT = new QueuePolicy(16, QueuePolicy.UNLIMITED, 1_000);

  private final DurableWorld world = new DurableWorld(1, 3).run(Leases.DURATION_MS);
  private final SimPublisher publisher = world.addPublisher();

  private SimMember addMember(QueuePolicy policy, Predicate<Event> isPoison) {
    return world.addMember(
        member -> {
          member.use(policy);
          member.isPoison = isPoison;
        });
  }

  private void publish(int count, IntFunction<String> keyOf) {
    for (int i = 0; i < count; i++) {
      publisher.publish(keyOf.apply(i), "");
      if (i % 500 == 499 || i == count - 1) {
        world.runUntil("they are stored", publisher.open::isEmpty);
      }
    }
  }

  private Wire.SubscriptionReport status() {
    return world.run(1_000).keeper(0).status().report().getSubscriptionsList().getFirst();
  }

  private Wire.FailedEvent blocked() {
    return status().getDetails().getBlockedList().getFirst().getFailure();
  }

  private static long inOtherBuckets(int keys) {
    return IntStream.range(0, keys)
        .filter(i -> BucketOffsets.bucketOf("k" + i, 0) != BucketOffsets.bucketOf("bad", 0))
        .count();
  }

  @Test
  void aFailingKeyDelaysOnlyItselfAndARestartRepeatsNothing() {
    publish(2_000, i -> "bad");
    publish(1_000, i -> "k" + i);
    SimMember member = addMember(PATIENT, event -> event.number() <= 2_000);

    assertThat(world.runUntil("the others are handled", () -> member.handled.size() == 1_000))
        .isLessThan(2_000);
    member.stop();
    assertThat(status().getLag()).isEqualTo(2_000);
    assertThat(blocked())
        .returns("bad", Wire.FailedEvent::getKey)
        .returns("poison", failure -> failure.getError());

    SimMember fixed = addMember(new QueuePolicy(1, 1, 0), event -> false);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(fixed.handled).hasSize(2_000);
    assertThat(status().getDetails())
        .returns(0, Wire.SubscriptionDetails::getBlockedTotal)
        .returns(false, Wire.SubscriptionDetails::getStalled);
  }

  @Test
  void aClockThatIsSetBackDoesNotProlongTheWaitForAnAttempt() {
    publish(1, i -> "bad");
    world.keepers.forEach(keeper -> keeper.clockErrorMs = DurableWorld.DAY_MS);
    var policy = new QueuePolicy(1, QueuePolicy.UNLIMITED, 20_000);
    SimMember member = addMember(policy, event -> true);
    world.runUntil("the event has failed", () -> !member.failedCallsMs.isEmpty());
    member.stop();
    world.keepers.forEach(keeper -> keeper.clockErrorMs = 0);

    SimMember fixed = addMember(policy, event -> false);

    assertThat(world.runUntil("it is handled", () -> !fixed.handled.isEmpty()))
        .isBetween(10_000L, 30_000L);
  }

  @ParameterizedTest
  @CsvSource({"6000, 2000", "80, 200000"})
  void aLongBacklogBehindAFailingKeyDelaysNoOtherKey(int failing, int bytes) {
    SimMember member = addMember(PATIENT, event -> event.number() <= failing);
    publisher.paddingBytes = bytes;
    publish(failing, i -> "bad");
    publisher.paddingBytes = 0;
    publish(1_000, i -> "k" + i);

    assertThat(status().getLag()).isEqualTo(failing);
    assertThat(member.handled).hasSize(1_000);
    assertThat(member.mostQueuedBytes).isLessThan(13 << 20);

    member.isPoison = event -> false;
    assertThat(world.publishFor(5_000).settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void hundredsOfBlockedKeysBeyondTheReadWindowDelayNoOtherKey() {
    blockBeyondTheReadWindow(400);
  }

  @Test
  @Tag("long")
  void thousandsOfBlockedKeysBeyondTheReadWindowDelayNoOtherKey() {
    blockBeyondTheReadWindow(4_000);
  }

  private void blockBeyondTheReadWindow(int keys) {
    SimMember member = addMember(PATIENT, event -> event.number() <= keys);
    publisher.paddingBytes = 12_000_000 / keys;
    publish(keys, i -> "bad" + i);
    publisher.paddingBytes = 0;
    publish(200, i -> "k" + i);

    assertThat(world.runUntil("the others are handled", () -> member.handled.size() == 200))
        .isLessThan(5_000);
    member.isPoison = event -> false;
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  /** The outages end at different phases of the back-off. */
  @ParameterizedTest
  @CsvSource({"0, false", "40000, false", "10000, true"})
  @Tag("long")
  void everythingIsHandledInOrderWithinAMinuteAfterAnOutageOfAnHour(int extraMs, boolean hangs) {
    recoverFromOutage(60, extraMs, hangs);
  }

  @ParameterizedTest
  @CsvSource({"0, false", "10000, true"})
  void everythingIsHandledInOrderWithinAMinuteAfterAnOutageOfFiveMinutes(
      int extraMs, boolean hangs) {
    recoverFromOutage(5, extraMs, hangs);
  }

  private static void recoverFromOutage(int minutes, int extraMs, boolean hangs) {
    var lone = new DurableWorld(1, 1);
    SimPublisher source = lone.addPublisher();
    SimMember member =
        lone.addMember(
            it -> {
              it.use(new QueuePolicy(1, 1, 0, QueuePolicy.UNLIMITED, 1_000, 30_000));
              it.isPoison = event -> true;
              it.minHandlerMs = hangs ? 30_000 : 0;
              it.maxHandlerMs = it.minHandlerMs + 10;
            });
    for (int minute = 0; minute < minutes; minute++) {
      IntStream.range(0, 20).forEach(key -> source.publish("k" + key, ""));
      lone.run(60_000);
    }
    lone.run(extraMs);
    member.isPoison = event -> false;
    member.minHandlerMs = 0;
    member.maxHandlerMs = 50;

    assertThat(lone.runUntil("all are handled", () -> member.handled.size() == 20 * minutes))
        .isLessThan(60_000);
    assertThat(lone.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.deadLetters).isEmpty();
  }

  @Test
  void anEventThatKeepsCrashingItsConsumerHoldsBackOnlyItsKeyUntilTheHandlerIsFixed() {
    crashUntilFixed(20);
  }

  @Test
  @Tag("long")
  void anEventThatKeepsCrashingItsConsumerHoldsBackOneOfManyKeys() {
    crashUntilFixed(100);
  }

  private void crashUntilFixed(int keys) {
    publish(6 * keys, i -> "k" + i % keys);
    SimMember member = addMember(PATIENT, event -> false);
    member.crashesAt = event -> event.number() == 3L * keys + 1;
    for (int crashes = 0; crashes < 6; crashes++) {
      world.runUntil("it crashes", () -> !member.isAlive());
      member.start();
    }

    assertThat(
            world
                .run(15_000)
                .keeper(0)
                .status()
                .report()
                .getSubscriptionsList()
                .getFirst()
                .getLag())
        .isEqualTo(3);
    assertThat(blocked())
        .returns("k0", Wire.FailedEvent::getKey)
        .returns(6, Wire.FailedEvent::getAttempts);
    publish(100, i -> "new" + i);
    world.runUntil("the new keys are handled", () -> status().getLag() == 3);
    assertThat(member.isAlive()).isTrue();

    member.crashesAt = event -> false;
    assertThat(world.settle()).matches(Verdict::isAtLeastOnce);
    assertThat(member.deadLetters).isEmpty();
  }

  @Test
  void aThousandKeysRunAtATime() {
    publish(10_000, i -> "k" + i);
    SimMember member = addMember(new QueuePolicy(1_000, 5, 1_000), event -> false);
    member.minHandlerMs = 100;
    member.maxHandlerMs = 101;
    world.runUntil("it has begun", () -> member.queue.running() > 0);

    assertThat(world.runUntil("all are handled", () -> member.handled.size() == 10_000))
        .isLessThan(1_250);
  }

  @Test
  void attemptsAndTheirDelayOutlastTheConsumerAndTheKeepers() {
    SimMember member = addMember(new QueuePolicy(1, 2, 30_000), event -> true);
    publish(1, i -> "bad");
    world.run(2_000);
    member.kill();
    world.keepers.forEach(SimKeeper::cutPower);
    world.processes.forEach(SimProcess::start);

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.failedCallsMs).hasSize(2);
    assertThat(member.failedCallsMs.getLast() - member.failedCallsMs.getFirst())
        .isBetween(29_800L, 31_000L);
  }

  @ParameterizedTest
  @CsvSource({"1, 1, 1, 4", "16, 1, 5, 5", "4, 100, 2, 4"})
  void anEventThatCrashesItsConsumerIsTheOnlyDeadLetter(
      int concurrency, int batch, int attempts, int expectedCrashes) {
    findCrashingEvent(
        20, new QueuePolicy(concurrency, batch, 0, attempts, 100, 0), expectedCrashes);
  }

  @ParameterizedTest
  @CsvSource({"1, 1, 1, 4", "16, 1, 5, 5", "4, 100, 2, 4"})
  @Tag("long")
  void anEventThatCrashesItsConsumerIsFoundAmongManyKeys(
      int concurrency, int batch, int attempts, int expectedCrashes) {
    findCrashingEvent(
        100, new QueuePolicy(concurrency, batch, 0, attempts, 100, 0), expectedCrashes);
  }

  private void findCrashingEvent(int keys, QueuePolicy policy, int expectedCrashes) {
    long culprit = 3L * keys + 1;
    publish(6 * keys + 1, i -> "k" + i % keys);
    SimMember member = addMember(policy, event -> false);
    member.maxHandlerMs = 1;
    member.crashesAt = event -> event.number() == culprit;

    for (int crashes = 0; crashes < expectedCrashes; crashes++) {
      world.runUntil("it crashes", () -> !member.isAlive());
      member.start();
    }

    assertThat(world.settle()).matches(Verdict::isAtLeastOnce);
    assertThat(member.deadLetters).extracting(Event::number).containsExactly(culprit);
    assertThat(member.givenUp.getFirst().error()).contains("crashed");
  }

  @Test
  @Tag("long")
  void theCulpritIsFoundAmongMembersWithALongBacklog() {
    publish(12_000, i -> "k" + i);
    for (int i = 0; i < 3; i++) {
      SimMember member = addMember(new QueuePolicy(1, 5, 100), event -> false);
      member.maxHandlerMs = 200;
      member.crashesAt = event -> event.number() == 50;
    }

    world.runUntil(
        "it is given up",
        () -> {
          world.members.forEach(SimMember::start);
          return world.members.stream().anyMatch(member -> !member.deadLetters.isEmpty());
        });

    assertThat(world.members)
        .flatExtracting(member -> member.deadLetters)
        .extracting(Event::number)
        .containsExactly(50L);
  }

  @Test
  @Tag("long")
  void anEventThatCrashesLateInALongCallIsGivenUp() {
    publish(1, i -> "bad");
    SimMember member = addMember(new QueuePolicy(1, 1, 0, 1, 100, 300_000), event -> false);
    member.minHandlerMs = 90_000;
    member.maxHandlerMs = 90_001;
    member.crashesAt = event -> true;
    for (int crashes = 0; crashes < 4; crashes++) {
      world.runUntil("it crashes", () -> !member.isAlive());
      member.start();
    }

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  @Tag("long")
  void aBacklogThatIsDeferredBeyondTheRetentionReportsItsLossWhileTheOthersGoOn() {
    var brief =
        new DurableWorld(
            1, 1, new Manifest.Retention(20_000, Long.MAX_VALUE, false), Manifest.Access.OPEN);
    SimPublisher first = brief.addPublisher();
    first.paddingBytes = 2_000;
    SimMember member =
        brief.addMember(
            it -> {
              it.use(PATIENT);
              it.isPoison = event -> event.publisher().equals(first.name());
            });
    for (int i = 0; i < 12; i++) {
      IntStream.range(0, 500).forEach(n -> first.publish("bad", ""));
      brief.run(300);
    }
    brief.run(100_000).addPublisher().publish("good", "");
    brief.run(1_000);

    assertThat(member.failure).isEmpty();
    assertThat(member.handled).hasSize(1);
    assertThat(member.missed).isPositive().isEqualTo(6_000 - member.queue.size());
  }

  @Test
  void crashesWithAnotherCauseMakeNoDeadLetter() {
    SimMember member = addMember(new QueuePolicy(8, 1, 0), event -> false);
    for (int crashes = 0; crashes < 5; crashes++) {
      world.publishFor(12_000);
      member.kill();
      member.start();
    }

    assertThat(world.settle()).matches(Verdict::isAtLeastOnce);
    assertThat(member.deadLetters).isEmpty();
  }

  @Test
  void aStuckMemberGivesUpItsShareAndThenItsEvent() {
    var policy = new QueuePolicy(1, 1, 0, 5, 100, 5_000);
    SimMember stuck = addMember(policy, event -> false);
    stuck.hangsAt = event -> true;
    publish(1, i -> "bad");
    world.runUntil("it hangs", () -> stuck.queue.running() > 0);
    SimMember healthy = addMember(policy, event -> false);
    publish(200, i -> "k" + i);

    assertThat(
            world.runUntil(
                "the other buckets have moved",
                () -> healthy.handled.size() == inOtherBuckets(200)))
        .isLessThan(13_000);
    assertThat(status().getDetails().getStalled()).isTrue();
    assertThat(status().getDetails().getMembersList())
        .extracting(member -> member.getLoad().getStuck() + " " + member.getBuckets())
        .containsExactly("true 1", "false 63");
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(world.members)
        .flatExtracting(member -> member.deadLetters)
        .extracting(Event::number)
        .containsExactly(1L);
  }

  @Test
  void aCallIsRevokedBeforeAnotherMemberGetsItsKey() {
    SimMember cut = addMember(PATIENT, event -> false);
    cut.hangsAt = event -> true;
    publish(1, i -> "long");
    world.runUntil("the call runs", () -> cut.queue.running() > 0);
    SimMember successor = addMember(PATIENT, event -> false);
    world.run(3_000);
    assertThat(cut.revokedMs).isEmpty();

    world.partition(cut);
    world.runUntil("the successor has the key", () -> !successor.handled.isEmpty());

    assertThat(cut.revokedMs).singleElement().matches(atMs -> atMs < world.net.nowMs() - 900);
  }

  @Test
  void aStuckMemberStillSkipsItsEvent() {
    SimMember stuck =
        addMember(new QueuePolicy(1, 1, 0, QueuePolicy.UNLIMITED, 100, 100), event -> false);
    stuck.hangsAt = event -> true;
    publish(1, i -> "bad");
    world.runUntil("it is stuck", () -> stuck.waiting.equals("stuck"));

    world.intervene(SubscriptionDetails.eventOf(DurableWorld.TOPIC, blocked()), List.of());

    assertThat(status().getLag()).isZero();
    assertThat(stuck.deadLetters).hasSize(1);
  }

  @Test
  void membersHaveEqualSharesAfterOneHasLeft() {
    SimMember leaving = world.addMember();
    IntStream.range(0, 5).forEach(i -> world.addMember());
    assertThat(world.publishFor(2_000).settle()).matches(Verdict::isExactlyOnce);
    leaving.stop();
    world.run(1_000); // An idle member learns of the departure with its next heartbeat.

    assertThat(status().getDetails().getMembersList())
        .extracting(Wire.MemberReport::getBuckets)
        .containsExactlyInAnyOrder(13, 13, 13, 13, 12);
  }

  @Test
  void anOperatorSkipsAnEventAndRetriesItOnceWhileItsConsumerIsDown() {
    publish(100, i -> "k" + i % 10);
    SimMember member = addMember(PATIENT, event -> event.number() == 8);
    world.run(2_000);
    member.stop();
    EventRef event = SubscriptionDetails.eventOf(DurableWorld.TOPIC, blocked());

    assertThat(world.intervene(event, List.of())).containsExactly(InterventionState.PENDING);
    assertThat(blocked().getGivenUp()).isTrue();
    member.start();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.givenUp)
        .extracting(MemberJob::error)
        .containsExactly("skipped by an operator: poison");
    assertThat(world.intervene(event, List.of())).containsExactly(InterventionState.NO_EVENT);

    member.stop();
    assertThat(world.intervene(null, member.retries())).containsExactly(InterventionState.PENDING);
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    SimMember fixed = addMember(PATIENT, other -> false);
    world.run(13_000);
    assertThat(world.intervene(null, member.retries())).containsExactly(InterventionState.RESOLVED);
    assertThat(fixed.handled).extracting(Event::number).containsExactly(8L);
  }

  @Test
  @Tag("long")
  void moreRetriesThanCanWaitAreHandledOnceAndInOrder() {
    publish(1_500, i -> "k" + i % 50);
    SimMember failing = addMember(new QueuePolicy(16, 1, 0), event -> true);
    world.settle();
    failing.stop();
    SimMember fixed = addMember(new QueuePolicy(1, 1, 0), event -> false);

    assertThat(world.intervene(null, failing.retries()))
        .hasSize(1_500)
        .isSubsetOf(InterventionState.PENDING, InterventionState.RESOLVED);
    fixed.stop();
    fixed.start();
    world.runUntil("none waits", () -> status().getDetails().getRetries() == 0);

    assertThat(fixed.handled).hasSize(1_500).doesNotHaveDuplicates();
    assertThat(fixed.handled.stream().map(Event::number).filter(number -> number % 50 == 7))
        .isSorted();
  }
}
