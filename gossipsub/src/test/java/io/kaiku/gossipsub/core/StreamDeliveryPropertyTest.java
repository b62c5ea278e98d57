package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.StreamPeer.Kind;
import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.simkit.HistoryChecker;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.Topology;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Random combinations of faults. Outages that fit into the retention lose nothing, and longer ones
 * are reported exactly. {@code -Dkaiku.sim.seeds} sets the number of seeds of the long variants.
 */
class StreamDeliveryPropertyTest {

  private static final OrderingConfig SHORT_RETENTION = new OrderingConfig(4_000, 1 << 20, 100);

  @Test
  void smallNetworks() {
    SeedRunner.each(20, seed -> run(seed, 7, 8));
  }

  @Test
  @Tag("long")
  void manySmallNetworks() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 2_000), seed -> run(seed, 7, 8));
  }

  @Test
  @Tag("long")
  void aThousandPeers() {
    SeedRunner.each(Integer.getInteger("kaiku.sim.seeds", 4), seed -> run(seed, 1_000, 3));
  }

  private static void run(long seed, int peers, int faults) {
    var random = new SplittableRandom(seed);
    boolean evicting = seed % 2 == 0;
    var world = new StreamNetwork(seed, evicting ? SHORT_RETENTION : OrderingConfig.DEFAULTS);
    boolean labelled = random.nextInt(4) > 0;
    for (int i = 0; i < peers; i++) {
      world.add(1, labelled ? List.of("eu", "us", "ap").get(i % 3) : "");
    }
    world.dialing = random.nextBoolean();
    Topology topology =
        peers > 20
            ? Topology.randomRegular(12)
            : random.nextBoolean() ? Topology.full() : Topology.randomRegular(4);
    world.start(topology).publishFor(500, 0, 1).run(2_000);
    for (int i = 0; i < faults; i++) {
      applyFault(world, random, peers, evicting);
    }
    world.lose(0);
    world.publishFor(200, 0, 1);

    Predicate<HistoryChecker.Verdict> expected =
        evicting ? HistoryChecker.Verdict::isCorrect : HistoryChecker.Verdict::isComplete;
    for (int second = 0; second < 40 && !world.verdicts().stream().allMatch(expected); second++) {
      world.run(1_000);
    }
    assertThat(world.run(2_000).verdicts()).hasSize(peers).allMatch(expected);
  }

  private static void applyFault(
      StreamNetwork world, RandomGenerator random, int peers, boolean evicting) {
    int index = random.nextInt(peers);
    long durationMs = 100L * random.nextInt(1, 50);
    switch (random.nextInt(7)) {
      case 0 -> {
        world.cutOff(
            IntStream.range(0, peers)
                .filter(i -> i % 3 == index % 3)
                .boxed()
                .toArray(Integer[]::new));
        world.publishFor(durationMs, 0, 1).net.heal();
      }
      case 1 -> {
        world.cutOff(index);
        world.publishFor(durationMs, 0, 1).net.heal();
      }
      case 2 -> {
        world.peer(index).setFrozen(true);
        world.publishFor(durationMs, index == 0 ? 1 : 0).thaw(index);
      }
      case 3 -> {
        world.peer(index).deaf = true; // a one-way partition
        world.publishFor(durationMs, 0, 1);
        world.peer(index).deaf = false;
      }
      case 4 -> world.lose(random.nextDouble(0.2));
      case 5 -> world.crashRouter(index);
      default -> {
        // A new subscriber can count only what follows a position that it has learned.
        if (index > 1 && !evicting) {
          world.kill(index);
          world.publishFor(durationMs, 0, 1).restart(index, Kind.CURRENT);
        }
      }
    }
    world.publishFor(100L * random.nextInt(1, 10), 0, 1);
  }
}
