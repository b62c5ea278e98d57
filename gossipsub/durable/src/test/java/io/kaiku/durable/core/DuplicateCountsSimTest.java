package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.BEGINNING;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.keeper.TopicAudit;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** No count that keepers or readers report includes a dropped duplicate. */
class DuplicateCountsSimTest {
  /** Stores two events, each of which is followed by two duplicates. */
  private static void publishTwo(SimPublisher publisher) {
    for (int i = 0; i < 2; i++) {
      Event original = publisher.publishWithIdOf(null);
      publisher.publishWithIdOf(original);
      publisher.awaitResults();
      publisher.publishWithIdOf(original);
      publisher.awaitResults();
    }
  }

  private static void assertTwoWaiting(DurableWorld world) {
    world.run(5_000);
    for (SimKeeper keeper : world.keepers) {
      Wire.Report report = keeper.status().report();
      assertThat(report.getHeld()).isEqualTo(2);
      assertThat(report.getLastOffset()).isEqualTo(4);
      assertThat(report.getSubscriptions(0).getLag()).isEqualTo(2);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void theStatusCountsOnlyEventsAlsoAfterACrash(int keepers) {
    DurableWorld world = DurableWorld.ordered(1, keepers);
    world.change(SubscriptionChange.Kind.OPEN, BEGINNING);
    publishTwo(world.addPublisher());
    assertTwoWaiting(world);

    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.run(10_000);
    assertTwoWaiting(world);
  }

  @Test
  void aSubscriptionBeforeNothingButDuplicatesHasNoLag() {
    DurableWorld world = DurableWorld.ordered(2, 1);
    publishTwo(world.addPublisher());
    world.change(SubscriptionChange.Kind.OPEN, StartPoint.atOffset(5));

    Wire.SubscriptionReport report = world.keeper(0).status().report().getSubscriptions(0);
    assertThat(report.getLag()).isZero();
    assertThat(report.getOldestMs()).isZero();
  }

  @Test
  void theRecordsOfAnEarlierReleaseAreCountedAfterTheStart() {
    DurableWorld world = DurableWorld.ordered(3, 1);
    world.change(SubscriptionChange.Kind.OPEN, BEGINNING);
    publishTwo(world.addPublisher());
    SimKeeper keeper = world.keeper(0);
    keeper.stop();
    keeper.restartAfter(
        store -> {
          assertThat(new TopicAudit(TOPIC, store).result(false, false, null).events()).isEqualTo(2);
          Map.copyOf(store.state()).entrySet().stream()
              .filter(value -> value.getKey().at(0) == 3)
              .forEach(value -> store.put(value.getKey(), withoutDuplicates(value.getValue())));
          store.sync();
          assertThat(new TopicAudit(TOPIC, store).result(false, false, null).events()).isEqualTo(6);
        });

    assertTwoWaiting(world);
  }

  private static Bytes withoutDuplicates(Bytes stream) {
    Wire.StreamState state =
        Assertions.assertDoesNotThrow(() -> Wire.StreamState.parseFrom(stream.toArray()));
    return ProtoBytes.encode(state.toBuilder().clearDuplicates().build());
  }

  @Test
  void readersMissOnlyEvents() {
    DurableWorld world = DurableWorld.ordered(4, 1);
    world.change(SubscriptionChange.Kind.OPEN, BEGINNING);
    publishTwo(world.addPublisher());
    TopicEntry entry = world.operator().find(TOPIC);
    TopicSpec purged = entry.spec().with(new TopicSpec.Options("", List.of(), 6));
    world.operator().perform(CatalogueRequest.change(TOPIC, entry.version(), purged));
    world.runUntil("the events are gone", () -> world.keeper(0).status().report().getHeld() == 0);
    SimMember member = world.addMember();
    world.runUntil("it is notified", () -> member.missed > 0);

    assertThat(member.missed).isEqualTo(2);
    assertThat(world.finish(world.startReplay(TOPIC, StartPoint.atOffset(2))))
        .filteredOn(Replay.Missed.class::isInstance)
        .map(missed -> ((Replay.Missed) missed).count())
        .containsExactly(1L);
    assertThat(world.finish(world.startReplay(TOPIC, StartPoint.atOffset(5))))
        .containsExactly(new Replay.Completed());
  }

  @Test
  void theLagOfASiteCountsOnlyEvents() {
    SiteWorld sites = SiteWorld.of(5, 1, 1);
    publishTwo(sites.addPublisher("us"));
    SimPublisher eu = sites.addPublisher("eu");
    eu.store(1);
    sites.converge(sites.sites.keySet());
    sites.cut("eu", "us");
    publishTwo(eu);

    assertThat(sites.report("eu", "us").getUnconfirmed()).isEqualTo(2);
    assertThat(sites.keeper("eu").status().report().getHeld()).isEqualTo(5);
  }
}
