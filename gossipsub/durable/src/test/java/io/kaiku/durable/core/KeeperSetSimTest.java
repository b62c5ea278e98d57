package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Damage to keepers, and changes of their set. */
class KeeperSetSimTest {

  private static Manifest manifest(long version, List<SimKeeper> keepers, SimKeeper... retired) {
    int copies = Math.min(2, keepers.size());
    return new Manifest(
        version,
        DurableWorld.placesOf(keepers),
        Stream.of(retired).map(keeper -> keeper.id).toList(),
        copies,
        1,
        DurableWorld.WEEK,
        Manifest.Access.OPEN);
  }

  private static SimKeeper addKeeper(DurableWorld world) {
    var keeper = new SimKeeper(world, "us");
    world.keepers.add(keeper);
    return keeper;
  }

  private static void rollOut(DurableWorld world, Manifest manifest) {
    for (SimKeeper keeper : world.keepers.reversed()) {
      if (manifest.isKeeper(keeper.id)) {
        if (keeper.manifest != null) {
          keeper.kill();
        }
        keeper.manifest = manifest;
        keeper.start();
        world.publishFor(3_000);
      }
    }
  }

  @Test
  void aLoneKeeperGrowsToThreeAndIsThenReplacedWithoutLoss() {
    var world = new DurableWorld(1, 1);
    world.addPublisher();
    world.addMember();
    world.addMember();
    world.publishFor(3_000);
    for (int version = 2; version <= 4; version++) {
      addKeeper(world);
      rollOut(world, manifest(version, world.keepers));
    }
    SimKeeper first = world.keeper(0);
    rollOut(world, manifest(5, world.keepers.subList(1, 4), first));

    assertThat(first.events).contains(new KeeperEvent.Retired(5));
    assertThat(first.status())
        .matches(
            status -> status.report().getUpToDate() && status.report().getUnderReplicated() == 0);
    first.wipe();
    assertThat(world.publishFor(2_000).settle())
        .matches(verdict -> verdict.isAtLeastOnce() && verdict.fenced() == 0);
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aRetiredKeeperThatReturnsLateHandsOverTheOnlyCopy() {
    var world = new DurableWorld(1, 2);
    var single =
        new Manifest(
            2,
            DurableWorld.placesOf(world.keepers),
            List.of(),
            1,
            1,
            DurableWorld.WEEK,
            Manifest.Access.OPEN);
    rollOut(world, single);
    world.keeper(1).kill();
    SimPublisher publisher = world.addPublisher();
    world.publishFor(2_000).run(500).keeper(0).kill();
    publisher.kill();
    world.keeper(1).restart(manifest(3, List.of(world.keeper(1)), world.keeper(0)));
    world.run(20_000).keeper(0).start();

    world.runUntil(
        "it has handed over",
        () ->
            world.keeper(0).status().version() == 3
                && world.keeper(0).status().report().getUnderReplicated() == 0);
    world.keeper(0).wipe();
    assertThat(publisher.stored).isPositive();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aManifestThatCouldSplitTheKeepersIsRefusedUnlessItIsForced() {
    var world = new DurableWorld(1, 3).run(2_000);
    SimKeeper keeper = world.keeper(0);
    List<SimKeeper> two = List.of(keeper, world.keeper(1));

    assertThatThrownBy(() -> keeper.restart(manifest(1, two, world.keeper(2))))
        .hasMessageContaining("give it a higher version");
    assertThatThrownBy(() -> keeper.restart(manifest(2, two)))
        .hasMessageContaining("list it as retired");
    assertThatThrownBy(() -> keeper.restart(manifest(2, List.of(keeper))))
        .hasMessageContaining("change one in each version");
    keeper.restart(manifest(2, two, world.keeper(2)));
    world.run(2_000);
    SimKeeper added = addKeeper(world);
    assertThatThrownBy(() -> keeper.restart(manifest(3, List.of(keeper, world.keeper(1), added))))
        .hasMessageContaining("before " + world.keeper(1).id + " has run version 2");

    keeper.succession = Keeper.Succession.FORCED;
    keeper.restart(manifest(3, List.of(keeper)));
    assertThat(keeper.status().version()).isEqualTo(keeper.manifest.version());
  }

  @Test
  void twoManifestsWithOneVersionAreReported() {
    var world = new DurableWorld(1, 2);
    world.keeper(1).wipe();
    world.keeper(1).restart(manifest(1, world.keepers));

    assertThat(world.run(2_000).keeper(0).events)
        .contains(new KeeperEvent.ConflictingManifest(world.keeper(1).id));
  }

  @Test
  void aDamagedMinorityIsRepairedAndDeletesNothing() {
    var world = new DurableWorld(1, 3);
    world.addPublisher();
    world.publishFor(5_000).settle();
    IntStream.range(0, 40).forEach(i -> world.keeper(0).disk.flipBit());
    world.run(20_000).settle();

    assertThat(world.keeper(0).events).hasAtLeastOneElementOfType(KeeperEvent.Damaged.class);
    // A flip may have hit the saved stable position, without which a keeper that runs alone holds
    // its last events back. Further events replace that record.
    world.publishFor(1_000).settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aStreamWithoutACopyWaitsUntilTheOperatorGivesItsEventsUp() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.keeper(2).kill();
    long destroyed = world.publishFor(2_000).settle().acknowledged();
    world.keeper(0).wipe();
    world.keeper(1).wipe();
    world.keepers.forEach(SimKeeper::start);
    SimMember member = world.addMember();
    world.publishFor(15_000);

    assertThat(member.handled).isEmpty();
    assertThat(world.keeper(0).status().report().getUnavailable()).isEqualTo(destroyed);

    world.keeper(0).giveUp();
    assertThat(world.settle().lost()).isEqualTo(destroyed).isEqualTo(member.missed);
    assertThat(member.handled).hasSize((int) (publisher.stored - destroyed));
  }

  @Test
  void givingUpSparesEventsThatOtherKeepersHaveNotAnnouncedYet() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.keeper(0).disk.capacity(world.publishFor(2_000).keeper(0).disk.used());
    publisher.paddingBytes = 10_000;
    for (int i = 0; i < 20; i++) {
      world.publishFor(200).keeper(0).giveUp();
    }
    world.keeper(0).disk.capacity(Long.MAX_VALUE);

    world.settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aRetiredKeeperCannotMoveTheHorizon() {
    var world = new DurableWorld(1, 3);
    world.addPublisher();
    world.publishFor(2_000);
    SimKeeper retired = world.keeper(2);
    rollOut(world, manifest(2, world.keepers.subList(0, 2), retired));
    retired.tamper =
        message ->
            message instanceof Page page
                ? new Page(
                    page.client(),
                    page.request(),
                    new Changes(
                        page.changes().cursor(),
                        true,
                        Batch.MAX_NUMBER,
                        page.changes().streams(),
                        page.changes().replica()),
                    page.batches(),
                    false)
                : message;

    world.publishFor(3_000);
    retired.kill();
    world.settle();
    world.assertEachKeeperHasEverything();
  }

  @Test
  void aKeeperCatchesUpOverALinkOnWhichAPageOutlastsTheTimeout() {
    var world = new DurableWorld(1, 3);
    SimPublisher publisher = world.addPublisher();
    world.keeper(2).kill();
    world.publishFor(2_000).settle();
    for (SimKeeper keeper : world.keepers) {
      keeper.delayMs =
          message -> message instanceof Page page && !page.batches().isEmpty() ? 8_000 : 0;
    }
    world.keeper(2).start();
    world.addMember();

    world.runUntil(
        "it has caught up", () -> world.keeper(2).status().report().getHeld() == publisher.stored);
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void nothingIsGivenUpWhileAKeeperIsUnreachable() {
    var world = new DurableWorld(1, 3);
    world.addPublisher();
    world.keeper(2).kill();
    world.publishFor(2_000).settle();
    world.keeper(0).wipe();
    world.keeper(1).kill();
    world.keeper(0).start();
    world.keeper(2).start();
    world.publishFor(6_000).keeper(0).giveUp();
    assertThat(world.run(1_000).keeper(0).status().report().getUnavailable()).isPositive();

    world.keeper(1).start();
    world.settle();
    world.assertEachKeeperHasEverything();
  }
}
