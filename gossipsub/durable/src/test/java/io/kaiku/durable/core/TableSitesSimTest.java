package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A table with two to five sites whose clocks differ by up to a day, under random faults. */
class TableSitesSimTest {

  private static final List<String> KEYS = IntStream.range(0, 24).mapToObj(i -> "k" + i).toList();

  enum Story {
    /** Every site writes. */
    EVERY_SITE,
    /** One site takes all writes. */
    HOME,
    /** Every site writes, and the last one is added after the others have cleaned. */
    NEW_SITE,
    /** Every site writes, and one returns with a backup from before the others have cleaned. */
    RESTORE
  }

  @ParameterizedTest
  @EnumSource
  void allKeepersAndViewsConverge(Story story) {
    SeedRunner.each(1, seed -> new Run(story, seed).check());
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void manyRunsConverge(Story story) {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", 100), seed -> new Run(story, seed).check());
  }

  private static final class Run {
    private final Story story;
    private final SiteWorld sites;
    private final DurableWorld world;
    private final RandomGenerator random;
    private final List<String> names;
    private final SimTableUser.History history = new SimTableUser.History();
    private final List<SimTableUser> users = new ArrayList<>();
    private final Map<SimKeeper, Long> skewsMs = new HashMap<>();
    private final RandomFaults faults;
    private List<String> members;
    private String cold = "";

    Run(Story story, long seed) {
      this.story = story;
      sites = new SiteWorld(seed);
      world = sites.world;
      random = world.random;
      world.encodesMessages = seed % 8 == 1;
      world.limits =
          new CatalogueConfig.Limits(
              65_536 << random.nextInt(5), random.nextLong(1_000, 20_000), 16, 10_000, 10_000);
      names = SiteWorld.NAMES.subList(0, 2 + Math.floorMod(seed + 1, 4));
      for (String site : names) {
        sites.addSite(site, site.equals("eu") && random.nextInt(3) == 0 ? 3 : 1);
        long skewMs = random.nextLong(DurableWorld.DAY_MS);
        sites.sites.get(site).forEach(keeper -> skewsMs.put(keeper, skewMs));
      }
      skewsMs.forEach((keeper, skewMs) -> keeper.clockErrorMs = skewMs);
      members = story == Story.NEW_SITE ? names.subList(0, names.size() - 1) : names;
      TopicSpec spec =
          DurableWorld.SPEC.asTable(
              new TableRules(story == Story.HOME ? "eu" : TableRules.EVERY_SITE, 0));
      sites.perform(SiteOperations.declare(defaults -> spec, members));
      awaitActive();
      members.forEach(this::addUser);
      faults = new RandomFaults(world);
      faults.movesKeeperClock = false;
      faults.spared = process -> process instanceof SimClient || process instanceof SimOperator;
    }

    private void addUser(String site) {
      users.add(new SimTableUser(world, site, history));
      users.getLast().valueBytes = 4_000;
    }

    private void awaitActive() {
      world.runUntil("all sites take events", () -> members.stream().allMatch(sites::isActive));
    }

    void check() {
      SimTableUser first = users.getFirst();
      // A group takes a moment to follow the clocks that have just been moved.
      world.runUntil(
          "the first keys are stored",
          () -> first.put("cold") != null && first.put("deleted") != null && first.await());
      cold = history.writes.get(history.writes.size() - 2).value;
      disturb(4);
      String last = names.getLast();
      SimDisk backup = story == Story.RESTORE ? backUp(last) : null;
      SimTableUser.View away = users.getLast().view;
      away.freeze();
      first.await();
      world.runUntil("the key is deleted", () -> first.delete("deleted") != null && first.await());
      disturb(3);
      away.freeze();
      cleanEverywhere();
      if (backup != null) {
        sites.keeper(last).restore(backup);
        sites.sites.get(last).getFirst().start();
      } else if (story == Story.NEW_SITE) {
        var adding =
            new SimClient<>(
                world,
                "eu",
                DurableWorld.TOPIC,
                (config, own) -> new CatalogueSession<TopicEntry>(config),
                SiteWorld.setSites(false, names.toArray(String[]::new)));
        world.runUntil(
            "the new site has the table",
            () -> sites.keeper(last).machine().keeps(DurableWorld.TOPIC));
        adding.kill();
        members = names;
        addUser(last);
      }
      disturb(5);
      verify();
    }

    private SimDisk backUp(String site) {
      sites.converge(members);
      return sites.keeper(site).disk.copy();
    }

    private void disturb(int rounds) {
      for (int i = 0; i < rounds; i++) {
        switch (random.nextInt(4)) {
          case 0 -> sites.isolate(world.any(names));
          case 1 -> sites.cut(names.getFirst(), world.any(names.subList(1, names.size())));
          default -> faults.disturb();
        }
        operateFor(random.nextInt(random.nextInt(4) == 0 ? 12_000 : 1_500));
        if (random.nextBoolean()) {
          heal();
          operateFor(random.nextInt(4_000));
        }
      }
      heal();
    }

    private void heal() {
      sites.heal();
      faults.heal();
      skewsMs.forEach((keeper, skewMs) -> keeper.clockErrorMs = skewMs);
    }

    private void operateFor(long durationMs) {
      for (long endMs = world.net.nowMs() + durationMs;
          world.net.nowMs() < endMs;
          world.run(random.nextInt(120))) {
        SimTableUser user = world.any(users);
        String key = world.any(KEYS);
        if (random.nextInt(3) == 0) {
          user.get(key);
        } else if (user.writer.isAlive() && user.writer.open.size() < 4) {
          user.write(key, random.nextInt(3) == 0, story == Story.HOME && random.nextInt(4) == 0);
        }
      }
    }

    /** Overwrites one key until all sites have deleted what they have now. */
    private void cleanEverywhere() {
      // Newer tombstones make the keepers forget the older ones.
      IntStream.range(0, 80).forEach(i -> users.getFirst().delete(i + "x".repeat(1_000)));
      users.forEach(SimTableUser::await);
      sites.converge(members);
      Map<String, Long> ends = new HashMap<>();
      members.forEach(site -> ends.put(site, sites.keeper(site).status().report().getLastOffset()));
      world.runUntil(
          "all sites have cleaned",
          () -> {
            IntStream.range(0, 6).forEach(i -> users.getFirst().put("hot"));
            world.run(1_000);
            return members.stream()
                .allMatch(
                    site ->
                        sites.keeper(site).status().report().getOffsets().getFirst()
                            > ends.get(site));
          });
      users.forEach(SimTableUser::await);
      world.run(5_000);
    }

    private void verify() {
      awaitActive();
      for (SimTableUser user : users) {
        user.await();
        world.runUntil("a writer works again", () -> user.put("hot") != null && user.await());
      }
      sites.converge(members);
      List<String> keys =
          Stream.concat(KEYS.stream(), Stream.of("cold", "deleted", "hot")).toList();
      Map<String, String> values = users.getFirst().read(keys);

      assertThat(values).containsEntry("cold", cold).doesNotContainKey("deleted");
      for (SimTableUser user : users) {
        assertThat(user.read(keys))
            .as("the keeper in %s", user.reader.dataCentre)
            .isEqualTo(values);
        user.view.awaitValues(values);
      }
      for (String key : keys) {
        List<SimTableUser.Write> writes =
            history.writes.stream().filter(write -> write.key.equals(key)).toList();
        List<String> possible = new ArrayList<>();
        writes.stream()
            .filter(write -> !write.isDecided)
            .forEach(write -> possible.add(write.value));
        possible.add(
            writes.stream()
                .filter(write -> write.version != null)
                .max(Comparator.comparing(write -> write.version))
                .map(write -> write.value)
                .orElse(""));
        assertThat(values.getOrDefault(key, "")).as("the value of %s", key).isIn(possible);
      }
      assertThat(history.writes)
          .filteredOn(write -> write.version != null && write.readBefore != null)
          .isNotEmpty()
          .as("a write wins over what its user has read")
          .allMatch(write -> write.version.compareTo(write.readBefore.version()) > 0);
      assertThat(world.keepers).flatMap(SimKeeper::losses).isEmpty();
    }
  }
}
