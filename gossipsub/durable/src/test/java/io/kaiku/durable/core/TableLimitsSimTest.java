package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A table at its limits, with a lone keeper and with a group. */
class TableLimitsSimTest {
  private DurableWorld world;
  private SimTableUser user;

  private void start(long seed, int keepers, TopicSpec spec) {
    world = new DurableWorld(seed);
    world.limits = new CatalogueConfig.Limits(1 << 18, 5_000, 16, 10_000, 10_000, 100);
    world.startOrdered(keepers, spec);
    user = new SimTableUser(world, "eu", new SimTableUser.History());
  }

  private boolean put(String key) {
    user.put(key);
    return user.await();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aFullTableTakesNoNewKeyUntilOneIsDeleted(int keepers) {
    start(1, keepers, DurableWorld.SPEC.asTable(TableRules.PLAIN));
    IntStream.range(0, 100).forEach(i -> assertThat(put("k" + i)).isTrue());

    long startMs = world.net.nowMs();
    assertThat(put("new")).isFalse();
    assertThat(world.net.nowMs() - startMs)
        .as("simulated time until the refusal")
        .isLessThan(2_000);
    assertThat(user.failures.getLast()).contains("as many keys as its heap allows");
    assertThat(put("k1")).isTrue();
    SimTableUser.Write absent = user.delete("absent");
    assertThat(user.await()).as("a tombstone takes a row: %s", absent.key).isFalse();
    user.put("new");
    SimTableUser.Write deletion = user.delete("k2");
    user.await();
    assertThat(deletion.version).as("a deletion beside a refused write").isNotNull();
    assertThat(put("new")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aFullDiskLosesNoAcknowledgedWrite(int keepers) {
    SeedRunner.each(1, seed -> fillTheDisk(seed, keepers));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  @Tag("long")
  void aFullDiskLosesNoWriteInFurtherHistories(int keepers) {
    SeedRunner.each(3, seed -> fillTheDisk(seed, keepers));
  }

  private void fillTheDisk(long seed, int keepers) {
    start(seed, keepers, DurableWorld.SPEC.asTable(TableRules.PLAIN));
    user.valueBytes = 30_000;
    assertThat(put("cold")).isTrue();
    world.keepers.forEach(
        keeper ->
            keeper.disk.capacity(keeper.disk.used() + world.random.nextLong(200_000, 1_500_000)));
    Map<String, String> acknowledged = new HashMap<>(Map.of("cold", "v0"));
    String key = "";
    for (int i = 0; i < 500 && user.failures.isEmpty(); i++) {
      key = "k" + world.random.nextInt(1 + i / 3);
      SimTableUser.Write write = user.put(key);
      if (user.await()) {
        acknowledged.put(key, write.value);
      }
    }
    assertThat(user.failures).as("the disk has become full").isNotEmpty();
    acknowledged.remove(key); // The outcome of its last write may be unknown.

    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(keeper -> keeper.disk.capacity(Long.MAX_VALUE));
    world.keepers.forEach(SimKeeper::start);

    assertThat(user.read(acknowledged.keySet())).isEqualTo(acknowledged);
    world.runUntil("writes are taken again", () -> put("cold"));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aTableAtItsSizeLimitRecoversThroughDeletions(int keepers) {
    start(
        1,
        keepers,
        DurableWorld.specOf(
                new Manifest.Retention(DurableWorld.DAY_MS, 1 << 20, false), Manifest.Access.OPEN)
            .asTable(TableRules.PLAIN));
    user.valueBytes = 100_000;
    for (int i = 0; i < 60; i++) {
      assertThat(put("k" + i % 8)).as("overwriting within the limit: %s", user.failures).isTrue();
    }
    int keys = 8;
    while (keys < 50 && put("k" + keys)) {
      keys++;
    }
    assertThat(keys).isBetween(10, 11);
    assertThat(user.failures.getLast()).contains("size limit");

    user.delete("k0");
    user.delete("k1");

    assertThat(user.await()).as("%s", user.failures).isTrue();
    assertThat(put("new")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aKeyExpiresNeitherEarlyNorThroughAWrongClock(int keepers) {
    start(1, keepers, DurableWorld.SPEC.asTable(new TableRules("", 60_000)));
    put("idle");
    put("renewed");
    world.run(40_000);
    world.keepers.forEach(keeper -> keeper.clockErrorMs = DurableWorld.DAY_MS);
    put("renewed");
    IntStream.range(0, 200).forEach(i -> user.put("hot"));
    world.run(15_000);
    assertThat(user.view.values()).containsOnlyKeys("idle", "renewed", "hot");

    world.run(10_000);
    assertThat(user.view.values()).containsOnlyKeys("renewed", "hot");
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.run(120_000);
    assertThat(user.read(List.of("idle", "renewed", "hot"))).isEmpty();
    user.view.awaitValues(Map.of());
  }

  @Test
  void aViewDropsWhatARestoreHasUndone() {
    start(1, 1, DurableWorld.SPEC.asTable(TableRules.PLAIN));
    put("kept");
    world.run(10_000);
    SimDisk backup = world.keeper(0).disk.copy();
    put("undone");
    user.view.awaitValues(Map.of("kept", "v0", "undone", "v1"));

    world.keeper(0).restore(backup);
    world.keeper(0).start();

    user.view.awaitValues(Map.of("kept", "v0"));
  }

  @Test
  void theWritesOfAnotherSiteWaitFarBeyondTheLimit() {
    var sites = new SiteWorld(1);
    world = sites.world;
    world.limits = new CatalogueConfig.Limits(1 << 18, 5_000, 16, 10_000, 10_000, 100);
    sites.start(1, 1).create(DurableWorld.SPEC.asTable(new TableRules(TableRules.EVERY_SITE, 0)));
    sites.cut("eu", "us");
    for (String site : List.of("us", "eu")) {
      user = new SimTableUser(world, site, new SimTableUser.History());
      user.valueBytes = 50_000;
      IntStream.range(0, 100).forEach(i -> assertThat(put(site + i)).isTrue());
    }
    sites.heal();
    world.run(60_000);
    assertThat(user.view.values()).hasSizeBetween(150, 199);
    assertThat(sites.report("eu", "us").getProblem()).contains("as many keys as its heap allows");

    world.limits = new CatalogueConfig.Limits(1 << 18, 5_000, 16, 10_000, 10_000, 200);
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);
    world.runUntil("all keys have arrived", () -> user.view.values().size() == 200);
  }
}
