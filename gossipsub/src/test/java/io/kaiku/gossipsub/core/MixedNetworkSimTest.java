package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.StreamPeer.Kind;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.Topology;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Event streams on a topic that is shared with peers that only know plain messages. */
class MixedNetworkSimTest {

  /** Asserts that nothing is lost or repeated. Plain messages may be reordered. */
  private static void assertExactlyOnce(StreamNetwork world) {
    assertThat(world.verdicts())
        .allMatch(verdict -> verdict.delivered() > 0)
        .allMatch(
            verdict ->
                verdict.lost() + verdict.missed() + verdict.duplicated() + verdict.invented() == 0);
  }

  @ParameterizedTest
  @EnumSource(names = {"OLD", "FOREIGN"})
  void allKindsOfPeersReceiveEachOthersEventsOnce(Kind kind) {
    var world =
        new StreamNetwork(1).add(3, "eu").add(1, "eu", kind).add(1, "us", kind).add(2, "us");

    assertExactlyOnce(world.start(Topology.full()).publishFor(2_000, 0, 3, 4, 6).run(8_000));
  }

  @Test
  void copiesStartWhenADistantPlainSubscriberJoinsAndStopAfterItHasLeft() {
    var world = new StreamNetwork(1).add(4, "").start(Topology.line()).publishFor(5_000, 0);
    assertThat(world.total(Counter.COPIES)).isZero();

    world.add(1, "", Kind.FOREIGN).net.wire(Topology.line());
    world.subscribe(4);
    world.publishFor(45_000, 0).run(500);
    assertExactlyOnce(world);

    world.kill(4);
    long copies = world.publishFor(32_000, 0).total(Counter.COPIES);
    assertThat(world.publishFor(2_000, 0).run(6_000).total(Counter.COPIES)).isEqualTo(copies);
    world.assertComplete();
  }

  @Test
  void aPublisherThatDoesNotSubscribeLearnsOfADistantPlainSubscriber() {
    var world = new StreamNetwork(1).add(2, "").add(1, "", Kind.OLD);
    world.net.wire(Topology.line());
    world.subscribe(1);
    world.subscribe(2);

    assertExactlyOnce(world.run(3_000).publishFor(45_000, 0).run(500));
  }

  @Test
  void eventsThatWaitForTheFirstSubscriberReachAPlainOne() {
    var world = new StreamNetwork(1).add(1, "").add(1, "", Kind.FOREIGN);
    world.subscribe(1);
    world.publishFor(1_000, 0).run(7_000).net.wire(Topology.full());

    assertExactlyOnce(world.run(1_000));
  }

  @Test
  void aSubscriberThatAlternatesBetweenCopiesAndBatchesReceivesEachEventOnce() {
    SeedRunner.each(
        3,
        seed -> {
          var world = new StreamNetwork(seed).add(1, "").add(1, "", Kind.FOREIGN).add(1, "");
          world.dialing = false;
          world.start(Topology.line());
          for (int round = 0; round < 2; round++) {
            world.publishFor(8_000, 0).net.connect(world.net.peer(0), world.net.peer(2));
            world.publishFor(3_000, 0).net.disconnect(world.net.peer(0), world.net.peer(2));
          }

          world.publishFor(1_000, 0).run(7_000).assertComplete();
        });
  }

  @Test
  void anOutageAfterOnlyCopiesHaveArrivedIsRepaired() {
    var world = new StreamNetwork(1).add(1, "").add(1, "", Kind.FOREIGN).add(1, "");
    world.dialing = false;
    world.start(Topology.line()).publishFor(1_000, 0).run(100).cutOff(2);
    world.publishFor(20_000, 0).run(6_000).net.heal();

    world.net.wire(Topology.full());

    world.run(3_000).assertComplete();
  }

  @Test
  void runningSubscribersLoseAndRepeatNothingDuringARollingUpgrade() {
    SeedRunner.each(
        3,
        seed -> {
          var world =
              new StreamNetwork(seed)
                  .add(3, "eu", Kind.OLD)
                  .add(3, "us", Kind.OLD)
                  .start(Topology.full());
          for (int index : List.of(3, 0, 4, 1, 5, 2)) {
            assertExactlyOnce(world.publishFor(1_500, 0, 4).run(3_000));
            world.kill(index);
            world.restart(index, Kind.CURRENT);
          }

          assertExactlyOnce(world.publishFor(1_500, 0, 4).run(7_000));
        });
  }
}
