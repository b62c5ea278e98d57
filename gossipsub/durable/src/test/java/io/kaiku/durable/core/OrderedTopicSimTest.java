package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.DAY_MS;
import static io.kaiku.durable.core.DurableWorld.SPEC;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static io.kaiku.durable.core.DurableWorld.WEEK;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the publishers and readers of an ordered topic get from a lone keeper and from a group. */
class OrderedTopicSimTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void eventsOfAllPublishersStayInOrderAcrossRestarts(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    world.addPublisher();
    world.addPublisher();
    world.publishFor(1_000).keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.publishFor(3_000).keepers.forEach(SimKeeper::stop);
    world.keepers.forEach(SimKeeper::start);
    world.addMember();

    assertThat(world.publishFor(1_000).settle()).matches(Verdict::isExactlyOnce);
    assertThat(world.publishers).allMatch(publisher -> publisher.stored == publisher.published);
    assertThat(world.verdictOfReplay()).matches(Verdict::isExactlyOnce);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aHealthyKeeperNeverReportsMissingEvents(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    SimPublisher publisher = world.addPublisher();

    while (publisher.stored < 20) {
      publisher.publish(1);
      assertThat(world.run(1).keepers)
          .map(SimKeeper::status)
          .allMatch(status -> status.report().getUnavailable() + status.report().getBehind() == 0);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void anIdIsRememberedThroughAnOutageUntilItsWindowEnds(int keepers) {
    var world =
        new DurableWorld(1)
            .startOrdered(keepers, new TopicSpec(WEEK, Manifest.Access.OPEN, 0, 0, 3_000, 0));
    SimPublisher publisher = world.addPublisher();
    Event first = publisher.publishWithIdOf(null);
    publisher.awaitResults();
    publisher.kill();
    world.keepers.forEach(SimKeeper::cutPower);
    world.run(DAY_MS).keepers.forEach(SimKeeper::start);

    SimPublisher other = world.addPublisher();
    other.publishWithIdOf(first);
    other.awaitResults();
    world.run(4_100);
    Event late = other.publishWithIdOf(first);
    other.awaitResults();

    assertThat(other.receipts)
        .extracting(receipt -> receipt.isDuplicate(0))
        .containsExactly(true, false);
    assertThat(other.receipts).extracting(Receipt::offset).containsExactly(2L, 3L);
    assertThat(world.replayToEnd(TOPIC, BEGINNING)).containsExactly(first, late);
  }

  @Test
  void aDeadLetterIsNeverADuplicate() {
    var world = DurableWorld.ordered(1, 1);
    SimPublisher consumer = world.addPublisher(it -> it.topic = DeadLetterRecord.topicFor(TOPIC));
    consumer.publishWithIdOf(consumer.publishWithIdOf(null));
    consumer.awaitResults();

    assertThat(world.replayToEnd(consumer.topic, BEGINNING)).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void replaysAndResetsStartAtAnOffset(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    SimPublisher publisher = world.addPublisher();
    publisher.store(4);
    world.keeper(0).cutPower();
    world.keeper(0).start();
    publisher.store(4);

    for (int offset : List.of(1, 4, 5, 9)) {
      assertThat(world.replayToEnd(TOPIC, StartPoint.atOffset(offset)))
          .isEqualTo(publisher.acknowledged.subList(offset - 1, 8));
    }
    assertThat(world.finish(world.startReplay(TOPIC, StartPoint.atOffset(10))))
        .containsExactly(new Replay.Failed(Refusal.BEYOND_END.text()));

    world.change(Kind.OPEN, SubscriptionChange.NOW);
    world.change(Kind.RESET, StartPoint.atOffset(3));
    SimMember member = world.addMember();
    world.settle();
    assertThat(member.handled)
        .containsExactlyInAnyOrderElementsOf(publisher.acknowledged.subList(2, 8));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void eachRecipientOfAPostboxHasItsOwnOffsetsAndIds(int keepers) {
    var world = DurableWorld.ordered(1, keepers);
    String postbox = world.operator().declare(Mailbox.topicFor("notes"), SPEC).name();
    Event first = null;
    for (int i = 0; i < 2; i++) {
      SimMember recipient =
          world.addMember(
              it -> {
                it.topic = postbox;
                it.options =
                    new SubscriptionMember.Options(
                        it.id.toString(),
                        List.of(),
                        subject -> true,
                        StartPoint.atTime(0),
                        new QueuePolicy(1, 3, 100),
                        "");
              });
      SimPublisher sender =
          world.addPublisher(
              it -> {
                it.topic = postbox;
                it.mailbox = Mailbox.of(recipient.id);
              });
      first = sender.publishWithIdOf(first);
      sender.awaitResults();
    }
    world.keeper(0).cutPower();
    world.keeper(0).start();
    world.publishers.forEach(sender -> sender.store(1));
    world.runUntil(
        "all have arrived", () -> world.members.stream().allMatch(it -> it.handled.size() >= 2));

    for (int i = 0; i < 2; i++) {
      SimPublisher sender = world.publishers.get(i);
      assertThat(sender.receipts).extracting(Receipt::offset).containsExactly(1L, 2L);
      assertThat(world.members.get(i).handled)
          .containsExactlyInAnyOrderElementsOf(sender.acknowledged);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aQuotaSurvivesRestartsAndSparesOtherPublishers(int keepers) {
    var world = startWith(keepers, new Manifest.Retention(DAY_MS, Long.MAX_VALUE, false, 5));
    SimPublisher greedy = world.addPublisher();
    greedy.store(5);
    world.processes.forEach(SimProcess::kill);
    world.processes.forEach(SimProcess::start);

    assertThat(greedy.refusal()).contains(Refusal.QUOTA.text());
    world.addPublisher().store(1);
    assertThat(world.replayToEnd(TOPIC, BEGINNING)).hasSize(6);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void onlyEventsWithIdsWaitAtTheLimitOfIds(int keepers) {
    var world = new DurableWorld(1);
    world.limits = new CatalogueConfig.Limits(1 << 20, 600_000, 16, 1, 100);
    world.startOrdered(keepers, new TopicSpec(WEEK, Manifest.Access.OPEN, 0, 0, 2_000, 0));
    SimPublisher publisher = world.addPublisher();
    publisher.publishWithIdOf(null);
    publisher.awaitResults();
    publisher.publishWithIdOf(null);

    assertThat(world.addPublisher().store(1)).isLessThan(500);
    assertThat(publisher.awaitResults()).isBetween(1_000L, 5_000L);
    assertThat(publisher.stored).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aFullTopicDiscardsItsOldestEvents(int keepers) {
    var world = startWith(keepers, new Manifest.Retention(DAY_MS, 32 << 10, true));
    SimPublisher publisher = world.addPublisher(it -> it.paddingBytes = 2_000);
    world.publishFor(5_000).run(3_000);
    assertThat(world.keepers).allMatch(keeper -> keeper.status().report().getBytes() <= 32 << 10);
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    publisher.store(1);

    List<Event> kept = world.replayToEnd(TOPIC, BEGINNING);
    assertThat(kept).hasSizeBetween(8, 17);
    assertThat(publisher.acknowledged).endsWith(kept.toArray(Event[]::new));
    assertThat(publisher.receipts.getLast().offset()).isEqualTo(publisher.published);
    assertThat(world.keepers).flatMap(SimKeeper::losses).isEmpty();
  }

  private static DurableWorld startWith(int keepers, Manifest.Retention retention) {
    return new DurableWorld(1)
        .startOrdered(keepers, DurableWorld.specOf(retention, Manifest.Access.OPEN));
  }
}
