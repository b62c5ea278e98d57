package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.StreamPeer.Kind;
import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.simkit.HistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Event streams under the faults of an honest network. */
class StreamDeliverySimTest {

  private static final int SEEDS = 2;

  /** A retention that keeps the simulated time short. */
  private static final OrderingConfig TEN_SECONDS = new OrderingConfig(10_000, 1 << 20, 100);

  @Test
  void aHealthyNetworkNeedsNoRepairAndAnEventEntersEachDataCentreOnce() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var world = StreamNetwork.dataCentres(seed).publishFor(5_000, 0, 4).run(2_000);

          world.assertComplete();
          assertThat(world.total(Counter.REPAIRED)).isZero();
          assertThat(world.total(Counter.COPIES)).isZero();
          assertThat(world.crossings).isLessThanOrEqualTo(world.published() * 2 * 11 / 10);
        });
  }

  @ParameterizedTest
  @CsvSource({"10000, false", "30000, false", "30000, true"})
  void anOutageLosesNothingAndIsRepairedAboutOncePerDataCentre(
      long outageMs, boolean wholeDataCentre) {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var world = StreamNetwork.dataCentres(seed).publishFor(1_000, 0);
          world.cutOff(wholeDataCentre ? new Integer[] {3, 4, 5} : new Integer[] {4});
          world.publishFor(outageMs, 0);
          world.net.heal();
          world.publishFor(3_000, 0).run(500);

          world.assertComplete();
          assertThat(world.peer(4).count(Counter.REPAIRED)).isGreaterThan(outageMs / 100);
          assertThat(world.crossings).isLessThanOrEqualTo(world.published() * 2 * 12 / 10);
        });
  }

  @Test
  void anOutageIsRepairedThroughLimitedCircuits() {
    var world = new StreamNetwork(1).add(2, "").start(Topology.full()).publishFor(1_000, 0);
    world.peer(0).network.limited = true;
    world.peer(1).network.limited = true;
    world.peer(0).tamper = rpc -> rpc.size() > 120 << 10 ? null : rpc;
    world.peer(1).deaf = true;
    for (int batch = 0; batch < 40; batch++) {
      world.publish(0, 200);
    }
    world.run(500).peer(1).deaf = false;

    world.run(5_000).assertComplete();
    assertThat(world.peer(1).count(Counter.REPAIRED)).isGreaterThan(2_000);
  }

  @Test
  void aPublisherThatWasCutOffIsCaughtUpWith() {
    var world = StreamNetwork.dataCentres(1).publishFor(1_000, 0);
    world.cutOff(0);
    world.publishFor(30_000, 0);
    world.net.heal();

    world.run(5_000).assertComplete();
  }

  @Test
  void aStreamThatBeginsDuringAnOutageIsDeliveredFromItsFirstEvent() {
    var world = StreamNetwork.dataCentres(1);
    world.cutOff(3, 4, 5);
    world.publishFor(2_000, 0).run(20_000);
    world.net.heal();

    world.run(5_000).assertComplete();
  }

  @Test
  void aLostLastBatchIsRecoveredEvenIfItsFirstAnnouncementsAreLostToo() {
    var world = StreamNetwork.dataCentres(1).publishFor(1_000, 0);
    world.peer(7).deaf = true;
    world.publish(0, 3);
    world.run(5_000);
    world.peer(7).deaf = false;

    world.run(10_000).assertComplete();
    assertThat(world.peer(7).count(Counter.REPAIRED)).isBetween(3L, 5L);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLongerOutageIsReportedExactlyAndAtOnce(boolean publisherIsDistant) {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var world = new StreamNetwork(seed, TEN_SECONDS).add(3, "");
          world.dialing = false;
          world.start(publisherIsDistant ? Topology.line() : Topology.full()).publishFor(1_000, 0);
          world.cutOff(2);
          world.publishFor(25_000, 0);
          world.net.heal();
          world.publishFor(2_000, 0).run(200);

          world.assertCorrect();
          assertThat(world.verdict(2).missed()).isBetween(14 * 20L, 17 * 20L);
        });
  }

  @Test
  void anOutageThatOutlastsThePublishingIsReportedExactly() {
    var world = StreamNetwork.dataCentres(1, TEN_SECONDS).publishFor(1_000, 0);
    world.cutOff(8);
    world.publishFor(2_000, 0).run(40_000);
    world.net.heal();

    world.run(5_000).assertCorrect();
    assertThat(world.verdict(8).missed()).isBetween(38L, 40L);
  }

  @Test
  void aSubscriberThatHasOnlySeenTheHeadOfAStreamStillCountsExactly() {
    var world =
        new StreamNetwork(1, TEN_SECONDS)
            .add(2, "")
            .start(Topology.full())
            .publishFor(1_000, 0)
            .run(3_000);
    world.add(1, "").net.wire(Topology.full());
    world.subscribe(2);
    world.run(1_000).cutOff(2);
    world.publishFor(20_000, 0);
    world.net.heal();

    world.run(5_000).assertCorrect();
    assertThat(world.verdict(2).missed()).isPositive();
  }

  @Test
  void aSmallCacheLosesTheOldestEventsAndStaysWithinItsSize() {
    var world =
        new StreamNetwork(1, new OrderingConfig(60_000, 65_536, 100))
            .add(3, "")
            .start(Topology.full());
    world.net.always(
        10,
        () ->
            assertThat(world.peer(2).router.orderingUsage().cacheBytes())
                .isLessThanOrEqualTo(65_536));
    world.publishFor(1_000, 0).cutOff(2);
    world.publishFor(30_000, 0);
    world.net.heal();

    world.publishFor(2_000, 0).run(200).assertCorrect();
    assertThat(world.verdict(2).missed()).isPositive();
  }

  @Test
  void theTimeInWhichASubscriberIsFrozenDoesNotCountTowardsGivingUp() {
    var world =
        new StreamNetwork(1, TEN_SECONDS).add(2, "").start(Topology.full()).publishFor(500, 0);
    world.peer(1).deaf = true;
    world.publishFor(500, 0);
    world.peer(1).deaf = false;
    world.publish(0, 1);
    world.run(20); // The gap is known, but not yet requested.
    world.peer(0).setFrozen(true);
    world.peer(1).setFrozen(true);
    world.run(9_000);
    world.thaw(1);
    world.run(5_000);

    assertThat(world.verdict(1).missed()).isZero();
    world.run(6_000).assertCorrect();
    assertThat(world.verdict(1).missed()).isEqualTo(10);
  }

  @Test
  void lossIsRepaired() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var world = StreamNetwork.dataCentres(seed);
          world.lose(0.05);

          world.publishFor(10_000, 0, 4).run(15_000).assertComplete();
          assertThat(world.total(Counter.GAPS)).isPositive();
        });
  }

  @Test
  void theSubscribersOfAKilledPublisherEndWithTheSameEvents() {
    SeedRunner.each(
        5,
        seed -> {
          var world = StreamNetwork.dataCentres(seed, TEN_SECONDS);
          world.lose(0.4);
          world.publishFor(1_000, 0).kill(0);
          world.lose(0);

          world.run(45_000).assertCorrect();
          assertThat(world.verdicts().stream().map(Verdict::delivered).distinct()).hasSize(1);
        });
  }

  @Test
  void aNewSubscriberReceivesWhatFollowsItsSubscriptionAndLittleElse() {
    SeedRunner.each(
        SEEDS,
        seed -> {
          var world = StreamNetwork.dataCentres(seed).publishFor(2_000, 6).publishFor(3_000, 0);
          world.kill(4);
          world.publishFor(3_000, 0);
          world.cutOff(4);
          world.restart(4, Kind.CURRENT);
          world.publishFor(2_000, 0);
          world.net.heal();
          world.net.wire(Topology.full());

          world.publishFor(2_000, 0).run(3_000).assertComplete();
          assertThat(world.peer(4).received).isBetween(80L, 86L);
        });
  }

  @Test
  void aSubscriberThatConnectsAfterTheStreamHasFallenSilentStartsAtItsJoin() {
    var world = new StreamNetwork(1).add(1, "").start(Topology.full()).publishFor(10_000, 0);
    world.add(1, "").subscribe(1);
    world.publishFor(1_000, 0).run(30_000).net.wire(Topology.full());

    world.run(3_000).assertComplete();
    assertThat(world.peer(1).received).isBetween(20L, 22L);
  }

  @Test
  void aRestartedPublisherStartsANewStream() {
    var world = StreamNetwork.dataCentres(1).publishFor(1_000, 0).run(500);
    world.kill(0);
    world.restart(0, Kind.CURRENT);

    world.publishFor(1_000, 0).run(3_000).assertComplete();
    assertThat(world.peer(8).received).isEqualTo(40);
  }

  @Test
  void aPeerDialsThePublisherIfNoNeighbourHasTheEvents() {
    var world = new StreamNetwork(1).add(3, "");
    world.subscribe(2);
    world.publishFor(20_000, 0);
    world.net.wire(Topology.line());
    world.subscribe(1);

    world.publishFor(4_000, 0).run(500).assertComplete();
    assertThat(world.peer(2).received).isEqualTo(world.published());
  }

  @Test
  void aCrashOfTheRouterLosesAndRepeatsNothing() {
    var world = StreamNetwork.dataCentres(1);
    world.lose(0.1);
    for (int index : List.of(0, 3, 4, 0, 8)) {
      world.publishFor(1_000, 0).crashRouter(index);
    }
    world.lose(0);

    world.run(15_000).assertComplete();
  }

  @Test
  void aClosingPublisherWaitsUntilItsSubscribersHaveRepaired() {
    var world = new StreamNetwork(1).add(2, "").start(Topology.full()).publishFor(500, 0);
    world.peer(1).deaf = true;
    world.publishFor(500, 0).command(0, new GossipsubCommand.AwaitFlush());
    world.run(500);
    assertThat(world.peer(0).flushed).isFalse();

    world.peer(1).deaf = false;
    assertThat(world.net.runUntil(() -> world.peer(0).flushed, 1_000)).isTrue();

    world.assertComplete();
    assertThat(world.peer(0).unconfirmed).isZero();
  }

  @Test
  void aClosingPublisherReportsASubscriberThatDoesNotConfirm() {
    var world = new StreamNetwork(1).add(3, "").start(Topology.full());
    world.peer(1).deaf = true;
    world.publishFor(500, 0).command(0, new GossipsubCommand.AwaitFlush());

    assertThat(world.net.runUntil(() -> world.peer(0).flushed, 2_100)).isTrue();
    assertThat(world.peer(0).unconfirmed).isOne();
  }

  @Test
  void aClosingSubscriberDeliversWhatWaitsBehindAGapAndReportsTheGap() {
    var world = new StreamNetwork(1).add(2, "").start(Topology.full()).publishFor(500, 0);
    world.peer(0).tamper = rpc -> null;
    world.publishFor(300, 0);
    world.peer(0).tamper = rpc -> rpc.messages().isEmpty() ? null : rpc;
    world.publishFor(500, 0).command(1, new GossipsubCommand.AwaitFlush());
    assertThat(world.net.runUntil(() -> world.peer(1).flushed, 2_100)).isTrue();

    world.command(1, new GossipsubCommand.UnsubscribeAll());

    world.run(1).assertCorrect();
    assertThat(world.verdict(1).missed()).isEqualTo(6);
  }

  /** Returns a line of peers that cannot dial, in which the third has a validator. */
  private static StreamNetwork lineWithValidator(ValidationResult verdict) {
    var world = new StreamNetwork(1).add(4, "");
    world.dialing = false;
    world.peer(2).verdict = verdict;
    world.command(
        2,
        new GossipsubCommand.Configure(
            StreamNetwork.TOPIC, world.config.topicDefaults().withValidation(true)));
    return world.start(Topology.line());
  }

  @Test
  void aValidatingPeerPushesAcceptedBatches() {
    var world = lineWithValidator(ValidationResult.ACCEPT).publishFor(1_000, 0);
    world.assertComplete();
    assertThat(world.total(Counter.REPAIR_REQUESTS)).isZero();
  }

  @Test
  void rejectedBatchesAreNeitherForwardedNorAnnouncedUntilAnAcceptedOneFollows() {
    var world = lineWithValidator(ValidationResult.REJECT).publishFor(500, 0).run(130_000);
    assertThat(world.peer(3).received).isZero();
    assertThat(world.peer(3).count(Counter.REPAIR_REQUESTS)).isZero();

    world.peer(2).verdict = ValidationResult.ACCEPT;
    world.publishFor(100, 0).run(1_000);
    assertThat(world.verdict(3).isComplete()).isTrue();
  }

  @Test
  void aNeighbourThatPushesRejectedBatchesIsPenalised() {
    var world = lineWithValidator(ValidationResult.REJECT).publishFor(3_000, 0).run(1_000);
    assertThat(world.peer(2).router.meshOf(StreamNetwork.TOPIC)).containsExactly(world.peer(3).id);
  }

  static Stream<Arguments> plantedBugs() {
    Function<OrderingEvent, List<OrderingEvent>> silent =
        event -> event instanceof OrderingEvent.Missed ? List.of() : List.of(event);
    Function<OrderingEvent, List<OrderingEvent>> offByOne =
        event ->
            List.of(
                event instanceof OrderingEvent.Missed(var stream, long count)
                    ? new OrderingEvent.Missed(stream, count + 1)
                    : event);
    Function<OrderingEvent, List<OrderingEvent>> repeats =
        event ->
            event instanceof OrderingEvent.Deliver events && events.batch().first() == 5
                ? List.of(event, event)
                : List.of(event);
    List<OrderingEvent> delayed = new ArrayList<>();
    Function<OrderingEvent, List<OrderingEvent>> swaps =
        event -> {
          long first = event instanceof OrderingEvent.Deliver events ? events.batch().first() : 0;
          if (first == 5) {
            delayed.add(event);
            return List.of();
          }
          return first == 7 ? List.of(event, delayed.getFirst()) : List.of(event);
        };
    Function<OrderingEvent, List<OrderingEvent>> neverVerifies =
        event -> event instanceof OrderingEvent.Verify ? List.of() : List.of(event);
    return Stream.of(
        Arguments.of("a gap is not reported", silent, (ToLongFunction<Verdict>) Verdict::lost),
        Arguments.of(
            "a gap is overstated", offByOne, (ToLongFunction<Verdict>) Verdict::overReported),
        Arguments.of("a batch is repeated", repeats, (ToLongFunction<Verdict>) Verdict::duplicated),
        Arguments.of(
            "two batches are swapped", swaps, (ToLongFunction<Verdict>) Verdict::reordered),
        Arguments.of(
            "a repair never completes", neverVerifies, (ToLongFunction<Verdict>) Verdict::lost));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("plantedBugs")
  void theCheckerFindsAPlantedBug(
      String name,
      Function<OrderingEvent, List<OrderingEvent>> bug,
      ToLongFunction<Verdict> symptom) {
    var world = new StreamNetwork(1, TEN_SECONDS).add(3, "").start(Topology.full());
    world.peer(2).bug = bug;
    world.publishFor(1_000, 0).cutOff(2);
    world.publishFor(15_000, 0);
    world.net.heal();
    world.run(3_000);

    assertThat(symptom.applyAsLong(world.verdict(2))).isPositive();
    assertThat(world.verdict(1).isComplete()).isTrue();
  }
}
