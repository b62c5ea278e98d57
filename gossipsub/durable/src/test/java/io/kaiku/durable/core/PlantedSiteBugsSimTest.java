package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SiteHistoryChecker;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The simulation and its checker must find each of these bugs of a replicated topic. */
class PlantedSiteBugsSimTest {
  private final SiteWorld sites = SiteWorld.of(1, 1, 1, 1);
  private final SimPublisher eu = sites.addPublisher("eu");

  @Test
  void aSiteThatOmitsTheCausesOfItsRecords() {
    sites.keeper("us").tamper =
        SiteWorld.onShipments(shipment -> new Shipment(shipment.batches(), List.of()));
    SimMember reacting = sites.addMember("us", "cancel", OriginFilter.ALL);
    SimPublisher us = sites.addPublisher("us");
    sites.world.run(3_000);
    sites.cut("eu", "ap");
    eu.store(1);
    sites.world.runUntil("us has seen it", () -> !reacting.handled.isEmpty());
    us.store(1);
    sites.world.run(500);
    sites.heal();

    assertThat(sites.verdict(sites.sites.keySet()))
        .isEqualTo(new SiteHistoryChecker.Verdict(0, 0, 0, 0, 1, 0));
  }

  @Test
  void aForwarderThatGivesRecordsAnotherOrigin() {
    sites.cut("eu", "ap");
    sites.keeper("us").tamper =
        SiteWorld.onShipments(
            shipment ->
                new Shipment(
                    shipment.batches().stream()
                        .map(PlantedSiteBugsSimTest::withOtherOrigin)
                        .toList(),
                    shipment.needs()));
    eu.store(1);
    sites.world.run(15_000);
    sites.keeper("us").tamper = message -> message;
    sites.heal();

    assertThat(sites.verdict(sites.sites.keySet()).repeated()).isEqualTo(3);
    assertThat(sites.verdict(sites.sites.keySet()).misversioned()).isPositive();
  }

  private static Bytes withOtherOrigin(Bytes encoded) {
    KeptBatch record = assertDoesNotThrow(() -> KeptBatch.decode(encoded));
    KeptBatch.Header old = record.header();
    var place = new OriginPlace(7, "us", 1, old.timeMs(), old.timeMs(), 0);
    return KeptBatch.of(
            new KeptBatch.Header(
                old.stream(),
                old.first(),
                old.timeMs(),
                old.ageMs(),
                0,
                0,
                old.duplicates(),
                old.previous(),
                new Lineage(place, "us", List.of(), List.of()),
                0,
                Bytes.EMPTY),
            record.signed())
        .encoded();
  }

  @Test
  void aSiteThatTakesVersionsFromItsClockAlone() {
    SiteWorld skewed = SiteWorld.of(1, 1, 3);
    skewed.reportLogVersion("us", LogEntry.SITES_VERSION);
    VersionsSimTest.correctBehindTheClock(skewed, 20_000);

    assertThat(skewed.verdict(skewed.sites.keySet()))
        .isEqualTo(new SiteHistoryChecker.Verdict(0, 0, 0, 0, 0, 2));
  }

  @Test
  void aRecordThatIsPassedOver() {
    eu.store(1);
    sites.converge(sites.sites.keySet());
    sites
        .sites
        .values()
        .forEach(
            keepers ->
                keepers.getFirst().tamper = SiteWorld.onShipments(shipment -> Shipment.EMPTY));
    eu.store(1);
    sites.world.run(500);

    assertThat(sites.world.siteChecker.verdictOf(List.of(sites.log("eu"), sites.log("us"))).lost())
        .isEqualTo(1);
  }

  @Test
  void aRestoredSiteThatTakesEventsAtOnce() {
    SimKeeper keeper = sites.keeper("eu");
    SimDisk backup = keeper.disk.copy();
    eu.store(1);
    sites.converge(sites.sites.keySet());
    sites.isolate("eu");
    keeper.restore(backup);
    keeper.start();
    sites.perform(SiteOperations.resume("eu"));
    eu.store(1);
    sites.heal();

    SiteHistoryChecker.Verdict verdict = sites.verdict(sites.sites.keySet());
    assertThat(verdict.reordered()).isPositive();
    assertThat(verdict.premature()).isPositive();
  }
}
