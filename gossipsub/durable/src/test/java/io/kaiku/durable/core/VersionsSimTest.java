package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.DAY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The versions of events, under wrong clocks, restores and upgrades. */
class VersionsSimTest {
  /** Stores an event in eu, whose clock is ahead, and reacts to it in us. */
  static void correctBehindTheClock(SiteWorld sites, long skewMs) {
    SimPublisher eu = sites.addPublisher("eu");
    SimPublisher us = sites.addPublisher("us");
    SimMember reader = sites.addMember("us", "prices", OriginFilter.ALL);
    sites.sites.get("eu").forEach(keeper -> keeper.clockErrorMs = skewMs);
    sites.world.run(2_000);
    eu.store(1);
    sites.world.runUntil("us has seen it", () -> reader.handled.containsAll(eu.acknowledged));
    us.store(1);
  }

  private static List<KeptBatch> recordsIn(SiteWorld sites, String site) {
    return sites.replay(site).stream()
        .filter(Replay.Events.class::isInstance)
        .map(event -> ((Replay.Events) event).batch())
        .toList();
  }

  private static List<EventVersion> versionsIn(SiteWorld sites, String site) {
    return recordsIn(sites, site).stream().map(KeptBatch::version).toList();
  }

  @ParameterizedTest
  @ValueSource(longs = {20_000, 365 * DAY_MS})
  void aCorrectionHasAHigherVersionInAllSitesWhateverTheSkew(long skewMs) {
    SiteWorld sites = SiteWorld.of(1, 1, 3);
    correctBehindTheClock(sites, skewMs);
    sites.assertFlawless();

    assertThat(versionsIn(sites, "eu")).hasSize(2).isSorted().isEqualTo(versionsIn(sites, "us"));
    assertThat(recordsIn(sites, "us").getLast().timeMs())
        .isLessThan(recordsIn(sites, "eu").getFirst().timeMs());
  }

  @Test
  void aSiteThatIsAYearAheadExpiresNothingElsewhere() {
    SiteWorld sites = SiteWorld.of(2, 1, 1);
    sites.addPublisher("us").store(3);
    sites.converge(sites.sites.keySet());
    correctBehindTheClock(sites, 365 * DAY_MS);
    sites.world.run(60_000);

    assertThat(sites.log("us")).hasSize(5);
    assertThat(versionsIn(sites, "us")).isSorted();
  }

  @Test
  void aRestoredSiteContinuesAboveTheVersionsThatItHadLost() {
    SiteWorld sites = SiteWorld.of(3, 1, 1);
    SimKeeper keeper = sites.keeper("us");
    SimDisk backup = keeper.disk.copy();
    correctBehindTheClock(sites, 3_600_000);
    sites.converge(sites.sites.keySet());
    keeper.restore(backup);
    keeper.start();
    sites.awaitActive();
    sites.addPublisher("us").store(1);
    sites.assertFlawless();

    assertThat(versionsIn(sites, "us")).hasSize(3).isSorted();
  }

  @Test
  void versionsRiseWhenTheClockIsSetBackAndStayWhenTheTopicGetsSites() {
    SiteWorld sites = new SiteWorld(4).start(1, 1);
    sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC));
    SimKeeper keeper = sites.keeper("eu");
    keeper.clockErrorMs = 480_000;
    SimPublisher first = sites.addPublisher("eu");
    first.store(1);
    keeper.clockErrorMs = 0;
    SimPublisher second = sites.addPublisher("eu");
    second.store(1);
    keeper.kill();
    keeper.start();
    second.store(1);
    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    sites.awaitActive();
    second.store(1);
    sites.assertFlawless();

    assertThat(second.receipts.getFirst().timeMs()).isLessThan(first.receipts.getFirst().timeMs());
    assertThat(versionsIn(sites, "us"))
        .hasSize(4)
        .isSorted()
        .endsWith(second.receipts.stream().map(Receipt::version).toArray(EventVersion[]::new));
  }

  @Test
  void aKeeperGroupRaisesStampsOnlyWhenAllItsMembersKnowThatRule() {
    SiteWorld sites = SiteWorld.of(5, 1, 3);
    sites.reportLogVersion("us", LogEntry.SITES_VERSION);
    correctBehindTheClock(sites, 60_000);
    sites.reportLogVersion("us", LogEntry.VERSION);
    sites.keeper("us").kill();
    sites.keeper("eu").clockErrorMs = 120_000;
    sites.world.publishers.getFirst().store(1);
    sites.converge(sites.sites.keySet());
    sites.world.publishers.getLast().store(1);
    sites.converge(sites.sites.keySet());

    List<EventVersion> versions = versionsIn(sites, "us");
    assertThat(versions).hasSize(4).isEqualTo(versionsIn(sites, "eu"));
    assertThat(versions.get(1)).isLessThan(versions.get(0));
    assertThat(versions.get(3)).isGreaterThan(versions.get(2));
  }
}
