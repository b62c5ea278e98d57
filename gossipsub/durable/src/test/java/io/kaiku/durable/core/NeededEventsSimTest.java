package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** With the default retention, an event stays for as long as it is needed. */
class NeededEventsSimTest {
  private static final String LETTERS = DeadLetterRecord.topicFor(TOPIC);
  private static final Manifest.Retention STATED_WEEK =
      DurableWorld.WEEK.withAge(Manifest.Retention.stated(7 * DurableWorld.DAY_MS));

  private static List<Long> held(List<SimKeeper> keepers) {
    return keepers.stream().map(keeper -> keeper.status().report().getHeld()).toList();
  }

  private static List<String> warningsOf(SimKeeper keeper) {
    KeeperStatus status = keeper.status();
    return List.copyOf(KeeperStatus.warnings(status.report().getHealth(), 1).values());
  }

  /** Creates the subscription, lets it handle some events, and stops its member. */
  private static SimMember absentMemberOf(DurableWorld world) {
    SimMember member = world.addMember();
    world.publishFor(1_000).settle();
    member.stop();
    return member;
  }

  @ParameterizedTest
  @CsvSource({"1", "3"})
  void aSubscriptionThatReturnsAfterMonthsMissesNothing(int keepers) {
    DurableWorld world = DurableWorld.ordered(1, keepers);
    SimPublisher publisher = world.addPublisher();
    SimMember member = absentMemberOf(world);
    for (int round = 0; round < 3; round++) {
      world.publishFor(1_000).run(2_000).skipDays(30);
      world.keeper(round % keepers).cutPower();
      world.keeper(round % keepers).start();
      world.run(30_000);
    }
    assertThat(world.keepers)
        .allSatisfy(
            keeper ->
                assertThat(warningsOf(keeper))
                    .anyMatch(text -> text.contains("the subscription billing has not handled")));

    member.start();
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    world.skipDays(30);

    assertThat(member.failure).isEmpty();
    assertThat(member.missed).isZero();
    assertThat(member.handled).hasSize((int) publisher.stored);
    assertThat(held(world.keepers)).containsOnly(0L);
    assertThat(world.keepers).allMatch(keeper -> warningsOf(keeper).isEmpty());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aSubscriptionWithoutABacklogHoldsNothingAndDoesNotLapse(int keepers) {
    DurableWorld world = DurableWorld.ordered(1, keepers);
    SimPublisher publisher = world.addPublisher();
    SimMember member = absentMemberOf(world);

    world.skipDays(6);
    assertThat(held(world.keepers)).containsOnly(publisher.stored);
    world.skipDays(60);
    assertThat(held(world.keepers)).containsOnly(0L);

    member.start();
    assertThat(world.publishFor(1_000).settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.failure).isEmpty();
  }

  @Test
  void aRunningSubscriptionDoesNotHoldTheEventsOfOtherSubjects() {
    DurableWorld world = DurableWorld.ordered(1, 1);
    world.addPublisher();
    world.addMember(
        member ->
            member.options =
                new SubscriptionMember.Options(
                    "billing",
                    List.of("refund"),
                    "refund"::equals,
                    DurableWorld.BEGINNING,
                    member.options.policy(),
                    ""));

    world.publishFor(1_000).run(5_000).skipDays(8);

    assertThat(held(world.keepers)).containsOnly(0L);
  }

  @Test
  void deletingAnAbandonedSubscriptionFreesItsSpace() {
    DurableWorld world = DurableWorld.ordered(1, 3);
    world.addPublisher();
    absentMemberOf(world);
    world.publishFor(1_000).run(2_000).skipDays(8);
    assertThat(held(world.keepers)).doesNotContain(0L);

    world.change(Kind.DELETE, 0);

    assertThat(held(world.run(60_000).keepers)).containsOnly(0L);
  }

  @Test
  void aStatedWeekIsAHardLimit() {
    var world = new DurableWorld(1);
    world.startOrdered(1, DurableWorld.SPEC.with(STATED_WEEK)).addPublisher();
    SimMember member = absentMemberOf(world);
    world.publishFor(1_000).run(2_000).skipDays(8);

    member.start();

    assertThat(world.settle().lost()).isPositive().isEqualTo(member.missed);
  }

  @ParameterizedTest
  @CsvSource({"1,false", "3,true"})
  void anOpenDeadLetterKeepsItselfAndItsEvent(int keepers, boolean discards) {
    var world = new DurableWorld(1);
    world.startOrdered(keepers, DurableWorld.SPEC);
    SimPublisher publisher = world.addPublisher();
    SimMember member = world.addMember(it -> it.isPoison = event -> event.number() == 1);
    world.publishFor(1_000).settle();
    List<FailureState.Retry> letters = List.of(storeLetter(world, member, "billing"));

    world.skipDays(60);

    assertThat(held(world.keepers)).containsOnly(publisher.stored);
    assertThat(heldLetters(world)).containsOnly(1L);
    assertThat(warningsOf(world.keeper(0)))
        .anyMatch(text -> text.contains("the open dead letters of the subscription billing"));

    member.isPoison = event -> false;
    assertThat(world.intervene(new Intervention.Request("billing", true, null, letters, discards)))
        .containsExactly(discards ? InterventionState.RESOLVED : InterventionState.PENDING);
    world.run(60_000);

    assertThat(member.handled).hasSize((int) publisher.stored - (discards ? 1 : 0));
    assertThat(held(world.keepers)).containsOnly(0L);
    assertThat(heldLetters(world)).containsOnly(0L);
  }

  @Test
  void interleavedDeadLettersNeedOneIntervalWhenTheyAreResolved() {
    var world = new DurableWorld(1);
    world.startOrdered(1, DurableWorld.SPEC).addPublisher();
    SimMember member = world.addMember(it -> it.isPoison = event -> event.number() == 1);
    world.publishFor(1_000).settle();
    List<FailureState.Retry> own = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      own.add(storeLetter(world, member, "billing"));
      storeLetter(world, member, "audit");
    }

    world.intervene(
        new Intervention.Request(
            "billing", true, null, List.of(own.get(0), own.get(1), own.get(3)), true));

    // The letters of the other subscription count as resolved where they close a gap.
    List<FailureState.Retry> all =
        LongStream.rangeClosed(1, 7)
            .mapToObj(number -> withNumber(own.getFirst(), number))
            .toList();
    assertThat(world.intervene(new Intervention.Request("billing", false, null, all)))
        .map(InterventionState.RESOLVED::equals)
        .containsExactly(true, true, true, false, false, false, true);
  }

  private static FailureState.Retry withNumber(FailureState.Retry retry, long number) {
    return new FailureState.Retry(
        new EventRef(retry.letter().stream(), number),
        retry.event(),
        retry.bucket(),
        retry.timeMs());
  }

  private static List<Long> heldLetters(DurableWorld world) {
    return world.keepers.stream()
        .map(keeper -> keeper.machine().status(LETTERS).report().getHeld())
        .toList();
  }

  /** Stores the dead letter of the event that a member has given up, and returns its retry. */
  static FailureState.Retry storeLetter(DurableWorld world, SimMember member, String subscription) {
    MemberJob job = member.givenUp.getFirst();
    StoredEvent event = job.event();
    var letter =
        new DeadLetterRecord(
            subscription,
            "poison",
            job.attempts(),
            event.origin().stream(),
            event.number(),
            event.origin().timeMs(),
            event.entry(),
            event.ref());
    SimKeeper keeper = world.keeper(0);
    Bytes author = keeper.id.bytes();
    var writer =
        new StreamWriter(
            LETTERS,
            new MessageAuthor(author, Bytes.EMPTY, text -> DurableWorld.sign(author, text), 1),
            world.random);
    writer.add(new Batch.Entry(Bytes.EMPTY, letter.encode()));
    Batch batch =
        writer
            .seal(SignaturePolicy.STRICT_SIGN, false, keeper.clockMs(world.net.nowMs()))
            .validBatch();
    var append = new Append(batch.stream().epoch(), 0, List.of(batch.message().encoded()));
    world.keepers.forEach(each -> each.receive(keeper.id, LETTERS, append));
    world.run(5_000);
    StreamId stream = keeper.store.topic(LETTERS).streams().getFirst();
    return new FailureState.Retry(
        new EventRef(stream, keeper.store.topic(LETTERS).held(stream).highest()),
        event.ref(),
        job.bucket(),
        event.origin().timeMs());
  }

  @ParameterizedTest
  @CsvSource({"UNLISTED,1", "UNLISTED,3", "TOPIC,3"})
  void aStoredWeekStaysAHardLimitIfTheSettingsStateIt(SimKeeper.Order order, int keepers) {
    var world = new DurableWorld(1);
    world.startKeepers(keepers, order, DurableWorld.WEEK, Manifest.Access.OPEN);
    if (keepers > 1) {
      world.operator().found(world.keepers);
    }
    if (order == SimKeeper.Order.UNLISTED) {
      world.operator().declare(TOPIC, DurableWorld.SPEC);
    }
    world.addPublisher().store(1);

    for (SimKeeper keeper : world.keepers) {
      keeper.defaults = DurableWorld.SPEC.with(STATED_WEEK);
      keeper.restart(1, STATED_WEEK);
      world.run(5_000);
    }

    assertThat(world.keepers)
        .extracting(keeper -> keeper.machine().manifest(TOPIC).retention())
        .containsOnly(STATED_WEEK);
  }

  @Test
  void aMemberRefusesALongerRetentionUnderTheSameVersion() {
    var world = new DurableWorld(1);
    world.startKeepers(3, SimKeeper.Order.TOPIC, DurableWorld.WEEK, Manifest.Access.OPEN);
    world.operator().found(world.keepers);
    world.addPublisher().store(1);
    SimKeeper keeper = world.keeper(0);
    var month = DurableWorld.WEEK.withAge(30 * DurableWorld.DAY_MS);

    assertThatThrownBy(() -> keeper.restart(1, month)).hasMessageContaining("a higher version");
  }

  @Test
  void aKeeperThatHasMissedTheSubscriptionDeletesNothing() {
    DurableWorld world = DurableWorld.ordered(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(1_000).settle();
    SimKeeper absent = world.followers().getFirst();
    world.partition(absent);
    world.change(Kind.OPEN, DurableWorld.BEGINNING);
    world.skipDays(8).net.heal();

    assertThat(held(world.run(60_000).keepers)).containsOnly(publisher.stored);
  }

  @Test
  void newKeepersCopyStreamsThatTheTablesHaveForgotten() {
    DurableWorld world = DurableWorld.ordered(1, 3);
    SimPublisher publisher = world.addPublisher();
    SimMember member = absentMemberOf(world);
    for (int round = 0; round < 3; round++) {
      world.publishFor(1_000).run(2_000).skipDays(30);
    }
    List<SimKeeper> former = List.copyOf(world.keepers);
    List<SimKeeper> successors = Stream.of("eu", "us", "ap").map(world::addKeeper).toList();

    world.operator().moveTo(SimOperator.planOf(successors, ""));
    former.forEach(SimKeeper::kill);
    member.start();

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(member.handled).hasSize((int) publisher.stored);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aSiteThatIsCutOffForMonthsMissesNothing(int keepers) {
    SiteWorld sites = SiteWorld.of(1, keepers, 1);
    SimPublisher eu = sites.addPublisher("eu");
    SimPublisher us = sites.addPublisher("us");
    SimMember index = sites.addMember("us", "index", OriginFilter.ALL);
    SimMember audit = sites.addMember("eu", "audit", OriginFilter.ALL);
    sites.world.publishFor(1_000);
    sites.converge(sites.sites.keySet());
    sites.isolate("us");
    for (int round = 0; round < 3; round++) {
      sites.world.publishFor(1_000).run(2_000).skipDays(30);
    }
    assertThat(sites.sites.get("eu"))
        .allSatisfy(
            keeper ->
                assertThat(Hold.allOf(keeper.status().report().getHealth()))
                    .extracting(Hold::kind, Hold::name)
                    .containsExactly(tuple(Hold.Kind.SITE, "us")));

    sites.heal();
    sites.converge(sites.sites.keySet());

    assertThat(List.of(index, audit))
        .allSatisfy(
            member -> {
              assertThat(member.missed).isZero();
              assertThat(member.handled).hasSize((int) (eu.stored + us.stored));
            });
    assertThat(sites.world.keepers).allMatch(keeper -> keeper.losses().isEmpty());
    assertThat(held(sites.world.run(60_000).skipDays(8).keepers)).containsOnly(0L);
  }

  @Test
  void theEventsOfALostSiteWaitForASiteThatIsCutOff() {
    SiteWorld sites = SiteWorld.of(1, 1, 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    SimMember index = sites.addMember("ap", "index", OriginFilter.ALL);
    sites.world.run(2_000);
    sites.isolate("ap");
    for (int round = 0; round < 3; round++) {
      sites.world.publishFor(1_000).run(5_000).skipDays(30);
    }
    sites.destroy("eu");
    sites.world.skipDays(30);

    sites.heal();
    sites.converge(List.of("us", "ap"));

    assertThat(index.handled).hasSize((int) eu.stored);
  }
}
