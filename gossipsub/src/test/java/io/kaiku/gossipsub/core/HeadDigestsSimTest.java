package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.StreamPeer.Kind;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.gossipsub.core.rpc.StreamControl.Digests;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamControl.Mismatch;
import io.kaiku.gossipsub.core.rpc.StreamControl.SlotDigest;
import io.kaiku.kernel.machine.In;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Topics with so many publishers that digests replace the heads. */
class HeadDigestsSimTest {
  private static final int PUBLISHERS = 12;

  /** The last peer of a {@link #chain}, and its only neighbour. */
  private static final int LAST = PUBLISHERS + 1;

  private static final int FORWARDER = PUBLISHERS;

  /** Returns a line of the publishers, a forwarder, and a subscriber that cannot dial them. */
  private static StreamNetwork chain(long clockSpreadMs, Kind last) {
    var world = new StreamNetwork(1);
    world.clockSpreadMs = clockSpreadMs;
    world.dialing = false;
    world.add(PUBLISHERS + 1, "").add(1, "", last);
    world.start(Topology.line());
    publishRounds(world, PUBLISHERS, 3);
    return world;
  }

  /** Lets each of the first peers publish once a second, at evenly spread times. */
  private static void publishRounds(StreamNetwork world, int publishers, int seconds) {
    for (int second = 0; second < seconds; second++) {
      for (int i = 0; i < publishers; i++) {
        int publisher = i;
        world.net.after(1_000L * i / publishers, () -> world.publish(publisher, 1));
      }
      world.run(1_000);
    }
  }

  /** Returns the list to which the RPCs with heads, digests or mismatches are added from now on. */
  private static List<Rpc> recordHeads(StreamNetwork world, int receiver) {
    List<Rpc> received = new ArrayList<>();
    world.net.watch(
        (peer, in, effects, nowMs) -> {
          if ((receiver < 0 || peer.index() == receiver)
              && in instanceof In.Received(var from, Rpc rpc)
              && rpc.extensions().stream().anyMatch(HeadDigestsSimTest::isAboutHeads)) {
            received.add(rpc);
          }
        });
    return received;
  }

  private static boolean isAboutHeads(Extension extension) {
    return extension instanceof Heads
        || extension instanceof Digests
        || extension instanceof Mismatch;
  }

  private static long count(List<Rpc> rpcs, Class<? extends StreamControl> kind) {
    return rpcs.stream().flatMap(rpc -> rpc.extensions().stream()).filter(kind::isInstance).count();
  }

  /** Returns the bytes of heads per peer and second, while every peer publishes once a second. */
  private static double headBytes(int peers, Kind kind) {
    var world = new StreamNetwork(peers);
    world.clockSpreadMs = 50;
    world.add(peers, "", kind).start(Topology.randomRegular(6));
    publishRounds(world, peers, 3);
    List<Rpc> heads = recordHeads(world, -1);
    publishRounds(world, peers, 2);
    double bytes = heads.stream().mapToInt(Rpc::size).sum() / 2.0 / peers;
    world.run(1_000).assertComplete();
    return bytes;
  }

  @Test
  void theCostOfHeadsDoesNotGrowWithThePublishers() {
    double small = headBytes(12, Kind.CURRENT);

    assertThat(headBytes(36, Kind.CURRENT)).isLessThan(1.2 * small);
    assertThat(headBytes(12, Kind.NO_DIGESTS)).isGreaterThan(3 * small);
  }

  @Test
  @Tag("long")
  void theCostOfHeadsIsTheSameAt20And100Publishers() {
    assertThat(headBytes(100, Kind.CURRENT)).isLessThan(1.2 * headBytes(20, Kind.CURRENT));
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 3_000, 3_600_000})
  void aLostLastBatchIsFoundWhileTheOtherStreamsGoOn(long clockSpreadMs) {
    StreamNetwork world = chain(clockSpreadMs, Kind.CURRENT);
    List<Rpc> received = recordHeads(world, LAST);
    loseOneBatch(world);

    publishRounds(world, PUBLISHERS - 1, 3);

    assertThat(world.peer(LAST).count(Counter.REPAIRED)).isOne();
    assertThat(count(received, Digests.class)).isPositive();
    world.run(500).assertComplete();
  }

  /** Lets the last publisher publish a batch that reaches every peer but the last. */
  private static void loseOneBatch(StreamNetwork world) {
    world.run(100);
    world.peer(LAST).deaf = true;
    world.publish(PUBLISHERS - 1, 1);
    world.run(300);
    world.peer(LAST).deaf = false;
  }

  /** Each peer receives the first batches in another order. */
  @Test
  void publishersThatStartTogetherLeaveNoLastingMismatch() {
    var world = new StreamNetwork(1);
    world.add(PUBLISHERS, "").start(Topology.randomRegular(4));
    IntStream.range(0, PUBLISHERS).forEach(publisher -> world.publish(publisher, 1));
    world.run(3_000);
    List<Rpc> received = recordHeads(world, -1);

    world.run(20_000).assertComplete();

    assertThat(count(received, Digests.class)).isPositive();
    assertThat(count(received, Mismatch.class)).isZero();
  }

  @Test
  void aSlotIsAnnouncedAgainIfItsFirstDigestsAreLost() {
    StreamNetwork world = chain(1, Kind.CURRENT);
    world.peer(LAST).deaf = true;
    publishRounds(world, PUBLISHERS, 1);
    world.run(20_000);
    world.peer(LAST).deaf = false;
    List<Rpc> received = recordHeads(world, LAST);

    world.run(20_000).assertComplete();

    assertThat(count(received, Digests.class)).isPositive();
  }

  /** The head of a busy stream is never in a slot that has settled. */
  @Test
  void busyStreamsReachAPeerToWhichNothingIsPushed() {
    StreamNetwork world = chain(1, Kind.CURRENT);
    long before = world.peer(LAST).received;
    world.peer(FORWARDER).tamper =
        rpc -> rpc.messages().isEmpty() && rpc.control().ihave().isEmpty() ? rpc : null;

    world.publishFor(3_000, IntStream.range(0, PUBLISHERS).toArray());

    assertThat(world.peer(LAST).received - before).isGreaterThan(10 * PUBLISHERS);
    world.run(4_000).assertComplete();
  }

  @Test
  void aPeerWithoutDigestsIsStillSentHeads() {
    StreamNetwork world = chain(1, Kind.NO_DIGESTS);
    loseOneBatch(world);

    world.run(2_000).assertComplete();

    assertThat(world.peer(LAST).count(Counter.REPAIRED)).isOne();
  }

  @Test
  void aFloodOfMismatchesIsServedOncePerHeartbeat() {
    StreamNetwork world = chain(1, Kind.CURRENT).run(10_000);
    List<Rpc> received = recordHeads(world, LAST);
    var all = new Mismatch(StreamNetwork.TOPIC, List.of(new SlotDigest(Long.MIN_VALUE, 0)), false);
    for (int i = 0; i < 100; i++) {
      world
          .peer(LAST)
          .inject(world.peer(FORWARDER).id, Rpc.ofExtensions(Rpc.Priority.GOSSIP, List.of(all)));
    }
    world.poke(LAST);

    world.run(20);

    assertThat(count(received, Heads.class)).isBetween(1L, 2L);
  }

  @ParameterizedTest
  @Tag("long")
  @ValueSource(longs = {1, 2, 3})
  void noEventIsLostWithRandomLossesClocksAndReleases(long seed) {
    var random = new SplittableRandom(seed);
    var world = new StreamNetwork(seed);
    world.clockSpreadMs = 1L << random.nextInt(14);
    world.dialing = false;
    world.add(8, "eu").add(6, "us").add(2, "us", Kind.NO_DIGESTS);
    world.start(Topology.randomRegular(4)).lose(0.25);
    for (int i = 0; i < 100; i++) {
      world.publish(random.nextInt(16), 1);
      world.run(random.nextInt(100));
    }
    world.crashRouter(random.nextInt(16));
    world.run(3_000).lose(0);

    world.run(35_000).assertComplete();
  }
}
