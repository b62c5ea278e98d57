package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A table in one site under random faults, while it is cleaned and its keepers change. */
class TableFaultsSimTest {

  private static final List<String> KEYS = List.of("a", "b", "c", "d", "e", "f");

  enum Story {
    LONE,
    GROUP,
    GROWTH
  }

  /** Faults of a keeper, each of which the checker must find. */
  enum Bug {
    /** It responds to a read with an earlier response for that key. */
    STALE_READ,
    /** It reports a write as applied although its condition was not met. */
    IGNORED_CONDITION,
    /** It reports an applied write as a conflict. */
    FALSE_CONFLICT
  }

  @ParameterizedTest
  @EnumSource
  void theHistoryIsLinearizable(Story story) {
    SeedRunner.each(1, seed -> new Run(story, seed).check(7));
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void manyHistoriesAreLinearizable(Story story) {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", story == Story.LONE ? 1_400 : 300),
        seed -> new Run(story, seed).check(12));
  }

  @ParameterizedTest
  @EnumSource
  void theCheckerFindsAPlantedBug(Bug bug) {
    var run = new Run(Story.LONE, 1);
    Map<String, TableRow> first = new HashMap<>();
    run.world.keeper(0).tamper =
        message -> {
          if (bug == Bug.STALE_READ
              && message instanceof DurableMessage.FoundRow found
              && found.row() != null) {
            TableRow stale =
                first.computeIfAbsent(found.row().attributes().key(), same -> found.row());
            return new DurableMessage.FoundRow(
                found.client(), found.request(), found.table(), stale);
          }
          if (bug != Bug.STALE_READ && message instanceof DurableMessage.Ack ack) {
            Bytes bits = bug == Bug.FALSE_CONFLICT ? Bytes.fromHex("01") : Bytes.EMPTY;
            List<Receipt> receipts =
                ack.receipts().stream()
                    .map(
                        one ->
                            new Receipt(
                                one.first(),
                                one.offset(),
                                one.timeMs(),
                                bits,
                                one.version(),
                                List.of()))
                    .toList();
            return new DurableMessage.Ack(
                ack.epoch(), ack.version(), ack.store(), ack.events(), ack.refusal(), receipts);
          }
          return message;
        };

    run.operateFor(8_000);

    assertThat(run.history.checker.violations())
        .isNotEmpty()
        .allMatch(text -> text.contains("no order"));
  }

  private static final class Run {
    final DurableWorld world;
    final SimTableUser.History history = new SimTableUser.History();
    private final Story story;
    private final RandomGenerator random;
    private final List<SimTableUser> users = new ArrayList<>();
    private List<SimKeeper> planned;

    Run(Story story, long seed) {
      this.story = story;
      world = new DurableWorld(seed);
      random = world.random;
      world.encodesMessages = seed % 8 == 1;
      world.limits =
          new CatalogueConfig.Limits(
              65_536 << random.nextInt(5), random.nextLong(1_000, 20_000), 16, 10_000, 10_000);
      world.startOrdered(story == Story.GROUP ? 3 : 1, DurableWorld.SPEC.asTable(TableRules.PLAIN));
      if (story == Story.GROWTH) {
        List.of("us", "ap", "eu").forEach(world::addKeeper);
      }
      planned = List.copyOf(world.keepers.subList(0, story == Story.LONE ? 1 : 3));
      for (String site : DurableWorld.DATA_CENTRES) {
        users.add(new SimTableUser(world, site, history));
        users.getLast().valueBytes = 6_000;
      }
    }

    void check(int rounds) {
      var faults = new RandomFaults(world);
      faults.spared = SimOperator.class::isInstance;
      users.getFirst().put("cold");
      assertThat(users.getFirst().await()).isTrue();
      operateFor(3_000);
      if (story == Story.GROWTH) {
        world.operator().found(planned);
      }
      for (int i = 0; i < rounds; i++) {
        if (story == Story.GROUP && random.nextInt(5) == 0) {
          faults.destroy();
        } else {
          faults.disturb();
        }
        if (story == Story.GROWTH && world.leader().isPresent() && random.nextInt(3) == 0) {
          SimKeeper left = world.any(world.keepers.subList(1, 4));
          planned = world.keepers.stream().filter(one -> !one.equals(left)).toList();
          world
              .operator()
              .send(
                  world.any(planned), world.operator().requestFor(SimOperator.planOf(planned, "")));
        }
        operateFor(random.nextInt(random.nextInt(8) == 0 ? 6_000 : 1_000));
        if (random.nextBoolean()) {
          faults.heal();
          operateFor(random.nextInt(5_000));
        }
      }
      faults.heal();
      world.processes.forEach(process -> process.clockErrorMs = 0);
      if (story != Story.LONE) {
        world.operator().moveTo(SimOperator.planOf(planned, ""));
      }
      verify();
    }

    void operateFor(long durationMs) {
      for (long endMs = world.net.nowMs() + durationMs;
          world.net.nowMs() < endMs;
          world.run(random.nextInt(60))) {
        SimTableUser user = world.any(users);
        String key = world.any(KEYS);
        // Each write without a result doubles the states that the checker may have to search.
        if (random.nextInt(3) == 0) {
          user.get(key);
        } else if (user.writer.isAlive() && user.writer.open.size() < 3) {
          user.write(key, random.nextInt(6) == 0, random.nextBoolean());
        }
      }
    }

    private void verify() {
      for (SimTableUser user : users) {
        user.await();
        world.runUntil("a writer works again", () -> user.put("last") != null && user.await());
      }
      SimTableUser user = users.getFirst();
      // Enough to have the cold key copied, whatever the faults have let through.
      for (int i = 0; i < 70; i++) {
        user.put("last");
        world.run(50);
      }
      world.run(30_000);
      List<String> keys = Stream.concat(KEYS.stream(), Stream.of("cold", "last")).toList();
      Map<String, String> values = user.read(keys);

      assertThat(history.checker.violations()).isEmpty();
      assertThat(history.checker.completed()).isGreaterThan(100);
      assertThat(values).containsEntry("cold", "v0");
      users.forEach(each -> each.view.awaitValues(values));
      planned.forEach(SimKeeper::cutPower);
      planned.forEach(SimKeeper::start);
      var late = new SimTableUser(world, "eu", history);
      assertThat(late.read(keys)).isEqualTo(values);
      late.view.awaitValues(values);
      assertThat(late.view.receivedBytes).as("what a new view reads").isLessThan(450_000);
      assertThat(world.keepers).flatMap(SimKeeper::losses).isEmpty();
    }
  }
}
