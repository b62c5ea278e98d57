package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.DAY_MS;
import static io.kaiku.durable.core.DurableWorld.SPEC;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static io.kaiku.durable.core.DurableWorld.WEEK;
import static io.kaiku.durable.core.SimOperator.planOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestReporter;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Topics that are managed at run time or in the settings. */
class CatalogueSimTest {
  private static final TopicSpec ONE_DAY =
      DurableWorld.specOf(
          new Manifest.Retention(DAY_MS, Long.MAX_VALUE, false), Manifest.Access.OPEN);

  @Test
  void aChangeCannotWriteTheListsThatWereReadWithoutTheRightToManage() {
    var world = DurableWorld.ordered(1, 1);
    SimOperator manager = world.operator();
    var lists =
        new Manifest.Access(List.copyOf(planOf(world.keepers, "").keepers().keySet()), null, null);
    manager.declare("listed", SPEC.withAccess(lists));
    TopicEntry seen = new SimOperator(world).find("listed");

    var change =
        CatalogueRequest.change("listed", seen.version(), ONE_DAY.withAccess(seen.spec().access()));

    assertThat(manager.ask(change).outcome()).isEqualTo(Outcome.CONFLICT);
    assertThat(manager.find("listed").spec().access()).isEqualTo(lists);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void othersThanManagersCanOnlyDeclareWhatExists(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    TopicEntry entry = world.operator().find(TOPIC);
    GroupPlan plan = planOf(world.keepers, "eu");
    var stranger = new SimOperator(world);

    assertThat(
            List.of(
                CatalogueRequest.declare("other", SPEC),
                CatalogueRequest.change(TOPIC, entry.version(), ONE_DAY),
                CatalogueRequest.delete(TOPIC, entry.version()),
                CatalogueRequest.convert(TOPIC, true),
                CatalogueRequest.found(plan),
                CatalogueRequest.plan(world.keeper(0).groupStatus().roster().version(), plan)))
        .extracting(request -> stranger.ask(world.keepers.getLast(), request).outcome())
        .containsOnly(Outcome.DENIED);
    assertThat(stranger.declare(TOPIC, ONE_DAY)).isEqualTo(entry);
    assertThat(world.operator().perform(CatalogueRequest.list(""))).containsExactly(entry);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aRecreatedTopicInheritsNothing(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    SimOperator operator = world.operator();
    SimPublisher publisher = world.addPublisher();
    Event first = publisher.publishWithIdOf(null);
    publisher.awaitResults();
    world.change(Kind.OPEN, BEGINNING);
    world.keepers.stream().skip(2).forEach(SimKeeper::stop);

    long version = operator.find(TOPIC).version();
    operator.perform(CatalogueRequest.change(TOPIC, version, ONE_DAY));
    assertThat(operator.ask(CatalogueRequest.delete(TOPIC, version)).outcome())
        .isEqualTo(Outcome.CONFLICT);
    operator.perform(CatalogueRequest.delete(TOPIC, operator.find(TOPIC).version()));
    operator.declare(TOPIC, SPEC);
    world.keepers.forEach(SimKeeper::start);
    world.run(2_000);
    Event second = publisher.publishWithIdOf(first);
    publisher.awaitResults();

    assertThat(publisher.receipts).extracting(Receipt::offset).containsExactly(1L, 1L);
    assertThat(world.replayAt(world.keepers.getLast(), TOPIC)).containsExactly(second);
    assertThat(world.keepers)
        .allMatch(keeper -> keeper.status().report().getSubscriptionsList().isEmpty());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void anEventForADeletedTopicFailsSoonAndDoesNotReachItsSuccessor(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    SimPublisher publisher = world.addPublisher();
    publisher.store(1);
    world
        .operator()
        .perform(CatalogueRequest.delete(TOPIC, world.operator().find(TOPIC).version()));

    publisher.publish(1);

    assertThat(world.runUntil("it has failed", publisher.open::isEmpty)).isLessThan(4_000);
    world.operator().declare(TOPIC, SPEC);
    publisher.store(1);
    assertThat(world.run(5_000).keeper(0).status().report().getLastOffset()).isEqualTo(1);
  }

  @Test
  void aReaderGetsNoEventsOfADeletedTopicFromAKeeperThatMissedTheDeletion() {
    var world = DurableWorld.ordered(1, 3);
    world.addPublisher().store(3);
    SimKeeper stale = world.keeper(0);
    stale.stop();
    stale.isLogStalled = true;
    world
        .operator()
        .perform(CatalogueRequest.delete(TOPIC, world.operator().find(TOPIC).version()));
    world.operator().declare(TOPIC, SPEC);
    SimPublisher publisher = world.run(500).addPublisher();
    publisher.store(1);
    SimMember member = world.addMember();
    world.runUntil("it is reading", () -> !member.handled.isEmpty());
    stale.start();
    world.run(3_000);

    assertThat(member.handled).isEqualTo(publisher.acknowledged);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aTopicInTheSettingsFollowsOnlyThem(int keepers) {
    var world = new DurableWorld(1);
    world.startKeepers(keepers, SimKeeper.Order.TOPIC, WEEK, Manifest.Access.OPEN);
    if (keepers > 1) {
      world.operator().found(world.keepers);
    }
    world.addPublisher().store(1);
    var next =
        new Manifest(
            2,
            DurableWorld.placesOf(world.keepers),
            List.of(),
            1,
            1,
            ONE_DAY.retention(),
            Manifest.Access.OPEN);
    world.keepers.forEach(keeper -> keeper.restart(next));

    TopicEntry entry = world.run(4_000).operator().find(TOPIC);
    assertThat(entry.spec()).isEqualTo(ONE_DAY.withSettingsVersion(2));
    assertThat(world.operator().ask(CatalogueRequest.delete(TOPIC, entry.version())).text())
        .contains("in the settings");
    world.assertComplete(world.keeper(0));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void concurrentDeclarationsTakeTurnsWithOtherWork(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    SimKeeper leader = world.keeper(0);
    var counts = new TreeSet<Integer>();
    world.net.always(1, () -> counts.add(leader.machine().topics().size() / 2));
    for (int i = 0; i < 14; i++) {
      world.operator().send(leader, CatalogueRequest.declare("topic-" + i, SPEC));
    }

    world.runUntil("all exist", () -> counts.contains(15));

    assertThat(counts.headSet(15)).allMatch(count -> counts.higher(count) - count <= 4);
  }

  @Test
  void aBatchThatHasOvertakenAnotherFollowsItIntoARecreatedTopic() {
    var world = DurableWorld.ordered(1, 1);
    SimPublisher publisher = world.addPublisher();
    publisher.store(1);
    world.keeper(0).mutedTo = peer -> true;
    publisher.publish(1);
    world.run(20).keeper(0).mutedTo = peer -> false;
    publisher.publish(1);
    world
        .run(20)
        .operator()
        .perform(CatalogueRequest.delete(TOPIC, world.operator().find(TOPIC).version()));
    world.operator().declare(TOPIC, SPEC);
    publisher.awaitResults();
    publisher.store(1);

    assertThat(world.replayToEnd(TOPIC, BEGINNING)).isEqualTo(publisher.acknowledged.subList(1, 4));
    assertThat(world.keeper(0).losses()).isEmpty();
  }

  @Test
  void everyMajorityMustHaveTheDataCentresOfATopic() {
    var twoSites = new TopicSpec(WEEK, Manifest.Access.OPEN, 2, 2, 0, 0);
    var world = new DurableWorld(1).startOrdered(3, twoSites);
    SimOperator operator = world.operator();
    GroupPlan twoAndOne =
        planOf(List.of(world.keeper(0), world.keeper(1), world.addKeeper("eu")), "");

    assertThat(operator.ask(operator.requestFor(twoAndOne)).text())
        .contains("requires 2 data centres");
    operator.perform(CatalogueRequest.change(TOPIC, operator.find(TOPIC).version(), SPEC));
    operator.moveTo(twoAndOne);
    assertThat(operator.ask(CatalogueRequest.declare("other", twoSites)).text())
        .contains("requires 2 data centres");
  }

  /** The heartbeats of the log are not counted, because they do not depend on the topics. */
  @Test
  @Tag("long")
  void aThousandIdleTopicsCostLessThanFiveKilobytesASecond(TestReporter reporter) {
    var world = new DurableWorld(1);
    world.limits = CatalogueConfig.Limits.DEFAULT;
    world.startOrdered(3, SPEC);
    for (int i = 1; i < 1_000; i++) {
      world.operator().send(world.keeper(0), CatalogueRequest.declare("topic-" + i, SPEC));
      world.run(40);
    }
    world.addPublisher().store(1);
    world.publishers.getFirst().kill();
    world.run(90_000).keepers.forEach(keeper -> keeper.sentBytes = 0);

    List<Long> rates =
        world.run(600_000).keepers.stream().map(keeper -> keeper.sentBytes / 600).toList();

    reporter.publishEntry("bytes per second", rates.toString());
    assertThat(world.keepers).allMatch(keeper -> keeper.machine().topics().size() == 2_000);
    assertThat(rates).allMatch(rate -> rate > 0 && rate <= 5_000);
  }
}
