package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SimDisk;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A replicated topic while its sites are cut off, lost or full. */
class ReplicatedTopicSimTest {
  private static final TopicSpec SMALL =
      DurableWorld.specOf(
          new Manifest.Retention(DurableWorld.DAY_MS, 24 << 10, true), Manifest.Access.OPEN);

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aBacklogIsSentByPublisherOnlyToAKeeperThatRestoresItsOrder(boolean readsOrder) {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    List<SimPublisher> publishers = List.of(sites.addPublisher("eu"), sites.addPublisher("eu"));
    sites.isolate("us");
    sites.keeper("us").tamper =
        message ->
            message instanceof DurableMessage.Pull pull && !readsOrder
                ? new DurableMessage.Pull(
                    pull.request(),
                    pull.site(),
                    pull.continues(),
                    pull.held(),
                    pull.forwarded(),
                    pull.limit(),
                    pull.sharedId(),
                    pull.sites(),
                    pull.parks(),
                    false)
                : message;
    sites.world.run(30_000); // The session ends.
    var isRegrouped = new AtomicBoolean();
    sites.keeper("eu").tamper =
        message -> {
          if (message instanceof DurableMessage.Supply supply
              && !supply.shipment().order().isEmpty()) {
            isRegrouped.set(true);
          }
          return message;
        };
    for (int i = 0; i < 20; i++) {
      publishers.get(i % 2).store(1);
    }

    sites.heal();
    sites.assertFlawless();

    assertThat(isRegrouped.get()).isEqualTo(readsOrder);
  }

  @Test
  void aSiteThatIsCutOffStoresAndConsumes() {
    SiteWorld sites = SiteWorld.of(1, 3, 1);
    SimPublisher eu = sites.addPublisher("eu");
    SimPublisher us = sites.addPublisher("us");
    SimMember billing = sites.addMember("us", "billing", OriginFilter.OWN);
    SimMember index = sites.addMember("us", "index", OriginFilter.ALL);
    sites.world.publishFor(2_000);
    sites.converge(sites.sites.keySet());

    sites.isolate("us");
    long before = us.stored;
    sites.world.publishFor(30_000);
    SimKeeper lone = sites.keeper("us");
    lone.cutPower();
    lone.start();
    sites.world.publishFor(30_000).run(15_000);

    assertThat(billing.handled).containsAll(us.acknowledged);
    assertThat(sites.report("us", "eu").getReachable()).isFalse();
    assertThat(sites.report("us", "eu").getUnconfirmed())
        .isGreaterThanOrEqualTo(us.stored - before);
    sites.heal();
    sites.world.run(500);
    sites.keeper("eu").kill();
    sites.assertFlawless();
    assertThat(Stream.of(eu, us)).allMatch(publisher -> publisher.failures().isEmpty());
    sites.world.runUntil(
        "the index has all events",
        () -> Set.copyOf(index.handled).size() == eu.stored + us.stored);
    assertThat(billing.handled).hasSameElementsAs(us.acknowledged);
  }

  @Test
  void aNewLeaderKnowsHowFarAnUnreachableSiteIsBehind() {
    SiteWorld sites = SiteWorld.of(1, 3, 1);
    SimPublisher eu = sites.addPublisher("eu");
    eu.store(300);
    sites.world.run(15_000);
    sites.isolate("us");
    eu.store(1);
    long oldestMs = eu.receipts.getLast().timeMs();
    sites.world.run(5_000);
    eu.store(199);
    sites.keeper("eu").kill();
    sites.world.run(10_000);

    assertThat(sites.report("eu", "us"))
        .returns(200L, Wire.SiteReport::getUnconfirmed)
        .returns(oldestMs, Wire.SiteReport::getOldestMs)
        .returns("its keepers do not respond", Wire.SiteReport::getProblem);
  }

  @Test
  void aReturningLeaderDoesNotReportTheLagOfItsEarlierTerm() {
    SiteWorld sites = SiteWorld.of(1, 3, 1);
    SimPublisher eu = sites.addPublisher("eu");
    eu.store(10);
    sites.world.run(15_000);
    SimKeeper first = sites.keeper("eu");
    sites.world.partition(first);
    sites.world.run(15_000);
    eu.store(100);
    sites.world.run(15_000);
    sites.keeper("us").kill();
    sites.heal();
    for (int round = 0; round < 20 && !sites.keeper("eu").equals(first); round++) {
      SimKeeper other = sites.keeper("eu");
      other.kill();
      sites.world.run(15_000);
      other.start();
      sites.world.run(5_000);
    }

    assertThat(sites.keeper("eu")).isEqualTo(first);
    assertThat(sites.report("eu", "us").getUnconfirmed()).isZero();
  }

  @Test
  void theLeaderWarnsWhenASiteIsHalfTheRetentionBehind() {
    var hour = new Manifest.Retention(TopicSpec.MIN_AGE_MS, Long.MAX_VALUE, false);
    SiteWorld sites =
        new SiteWorld(1).start(1, 1).create(DurableWorld.specOf(hour, Manifest.Access.OPEN));
    sites.isolate("us");
    sites.addPublisher("eu").store(1);

    sites.world.run(TopicSpec.MIN_AGE_MS / 2 - 20_000);
    assertThat(sites.keeper("eu").warnings()).noneMatch(text -> text.contains("half of"));
    sites.world.run(40_000);
    assertThat(sites.keeper("eu").warnings())
        .anyMatch(text -> text.contains("the site us lacks events that are older than half of"));
  }

  @Test
  void oneCopyEntersEachSiteWithinARoundTrip() {
    SiteWorld sites = SiteWorld.of(1, 3, 1, 1, 1);
    sites.world.net.latency(
        (from, to, own) ->
            sites
                    .world
                    .processes
                    .get(from)
                    .dataCentre
                    .equals(sites.world.processes.get(to).dataCentre)
                ? 1
                : 40);
    sites.sites.keySet().forEach(sites::addPublisher);
    List<SimMember> members =
        Stream.of("a", "b", "c")
            .map(name -> sites.addMember("us", name, OriginFilter.ALL))
            .toList();
    sites.world.publishFor(10_000);
    sites.isolate("us");
    sites.world.publishFor(20_000);
    sites.heal();
    sites.world.publishFor(10_000);
    sites.assertFlawless();

    long all = sites.world.publishers.stream().mapToLong(publisher -> publisher.stored).sum();
    for (SimPublisher local : sites.world.publishers) {
      assertThat(sites.received.get(local.dataCentre))
          .isBetween(all - local.stored, (all - local.stored) * 12 / 10);
    }
    SimMember member = members.getFirst();
    int handled = member.handled.size();
    sites.world.publishers.getFirst().publish(1);
    long sentMs = sites.world.net.nowMs();
    assertThat(sites.world.net.runUntil(() -> member.handled.size() > handled, 1_000)).isTrue();
    assertThat(sites.world.net.nowMs() - sentMs).isLessThanOrEqualTo(80 * 14 / 10);
  }

  @Test
  void anEffectWaitsForItsCauseWhichAnotherSiteForwards() {
    SiteWorld sites = SiteWorld.of(1, 1, 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    SimPublisher us = sites.addPublisher("us");
    SimMember reacting = sites.addMember("us", "cancel", OriginFilter.of("eu"));
    sites.world.run(3_000);
    sites.cut("eu", "ap");

    eu.store(1);
    sites.world.runUntil("us has seen it", () -> !reacting.handled.isEmpty());
    us.store(1);
    assertThat(sites.log("ap")).isEmpty();
    sites.world.run(10_000);

    assertThat(sites.log("ap"))
        .containsExactly(eu.acknowledged.getFirst(), us.acknowledged.getFirst());
    assertThat(reacting.handled).isEqualTo(eu.acknowledged);
    sites.heal();
    sites.converge(sites.sites.keySet());
    eu.store(1);
    sites.world.run(2_000);
    long before = sites.received.get("ap");
    eu.store(100);
    sites.assertFlawless();
    assertThat(sites.received.get("ap") - before)
        .as("the events after the forwarding has ended")
        .isEqualTo(100);
  }

  @Test
  void twoSitesWithDifferentPartsOfADestroyedOneConverge() {
    SiteWorld sites = SiteWorld.of(1, 1, 3, 1);
    sites.sites.keySet().forEach(sites::addPublisher);
    SimPublisher ap = sites.world.publishers.getLast();
    sites.world.publishFor(2_000);
    sites.cut("eu", "us");
    sites.cut("eu", "ap");
    sites.world.publishFor(3_000).run(1_000);
    List<Event> surviving = List.copyOf(ap.acknowledged);
    sites.cut("us", "ap");
    sites.world.publishFor(1_000);
    sites.destroy("ap");
    assertThat(sites.log("eu")).doesNotContain(surviving.getLast());

    sites.heal();
    sites.assertFlawless("eu", "us");
    assertThat(sites.log("eu")).filteredOn(ap.acknowledged::contains).isEqualTo(surviving);

    SimMember successor = sites.addMember("eu", "billing-ap", OriginFilter.of("ap"));
    sites.world.runUntil("eu has taken over", () -> successor.handled.size() >= surviving.size());
    assertThat(sites.world.run(1_000).members.getLast().handled).hasSameElementsAs(surviving);
  }

  @Test
  void eventsThatExpireBeforeTheirImportAreCounted() {
    SiteWorld sites = new SiteWorld(1).start(1, 1).create(SMALL);
    SimPublisher eu = sites.addPublisher("eu");
    eu.paddingBytes = 200;
    SimMember index = sites.addMember("us", "index", OriginFilter.ALL);
    SimMember billing = sites.addMember("us", "billing", OriginFilter.OWN);
    eu.store(5);
    sites.converge(sites.sites.keySet());
    sites.isolate("us");
    sites.world.publishFor(30_000).run(3_000);
    long expired = eu.stored - 5 - sites.log("eu").size();
    var replay =
        new SimClient<>(
            sites.world,
            "us",
            TOPIC,
            (config, own) -> new Replay(config, DurableWorld.BEGINNING, true),
            new Replay.Demand(Long.MAX_VALUE));

    sites.heal();
    sites.converge(sites.sites.keySet());

    assertThat(expired).isPositive();
    assertThat(index.missed).isEqualTo(expired);
    assertThat(index.handled).hasSize((int) (eu.stored - expired));
    assertThat(billing.missed).isZero();
    assertThat(replay.events).contains(new Replay.NotImported(expired));
    assertThat(sites.keeper("us").losses())
        .singleElement()
        .asString()
        .startsWith(expired + " events of the site eu were deleted");
  }

  @Test
  void anEventThatItsOriginHasDeletedComesFromASiteThatStillHasIt() {
    SiteWorld sites = new SiteWorld(1).start(1, 1, 1).create(DurableWorld.SPEC);
    SimPublisher eu = sites.addPublisher("eu");
    eu.paddingBytes = 200;
    SimKeeper origin = sites.keeper("eu");
    TopicEntry entry =
        sites.world.operator().ask(origin, CatalogueRequest.find(TOPIC)).topics().getFirst();
    sites.world.operator().ask(origin, CatalogueRequest.change(TOPIC, entry.version(), SMALL));
    sites.isolate("ap");
    sites.world.publishFor(30_000).run(3_000);
    assertThat(sites.log("eu").size()).isLessThan((int) eu.stored);
    assertThat(sites.report("us", "eu").getProblem())
        .contains("other sites, limits or access lists");

    sites.heal();
    sites.converge(sites.sites.keySet());

    assertThat(sites.log("ap")).isEqualTo(eu.acknowledged);
    assertThat(sites.keeper("ap").losses()).isEmpty();
  }

  @Test
  void aFullSiteWaitsWhileTheOthersGoOn() {
    SiteWorld sites = SiteWorld.of(1, 1, 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    eu.paddingBytes = 500;
    eu.store(1);
    SimDisk disk = sites.keeper("us").disk;
    disk.capacity(disk.used() + 2_000);

    sites.world.publishFor(20_000);
    sites.converge(List.of("eu"));
    assertThat(sites.world.run(1_000).publishers.getFirst().failures()).isEmpty();
    assertThat(sites.log("ap")).isEqualTo(eu.acknowledged);
    assertThat(sites.report("eu", "us").getUnconfirmed()).isPositive();

    disk.capacity(Long.MAX_VALUE);
    sites.assertFlawless();
  }

  @Test
  void importsResumeWhenASiteIsBelowItsQuotaAgain() {
    var quota = new Manifest.Retention(DurableWorld.DAY_MS, 24 << 10, false);
    SiteWorld sites =
        new SiteWorld(1).start(1, 3).create(DurableWorld.specOf(quota, Manifest.Access.OPEN));
    sites.isolate("us");
    for (String site : sites.sites.keySet()) {
      SimPublisher publisher = sites.addPublisher(site);
      publisher.paddingBytes = 1_000;
      IntStream.range(0, 14).forEach(unused -> publisher.store(1));
    }
    sites.heal();
    sites.world.run(20_000);
    sites.addPublisher("eu").publish(1);
    sites.world.run(5_000);
    assertThat(sites.report("us", "eu").getProblem()).contains("wait for the keeper here");

    sites.perform(CatalogueOperations.change(entry -> entry.with(DurableWorld.SPEC), false));

    sites.assertFlawless();
  }

  @Test
  void idleSitesStoreNoRecords() {
    SiteWorld sites = SiteWorld.of(1, 3, 3);
    sites.addPublisher("eu").store(1);
    sites.world.run(30_000);

    Wire.Report before = sites.keeper("us").status().report();

    sites.world.run(120_000);

    assertThat(sites.keeper("us").status().report().getHeld()).isEqualTo(before.getHeld());
  }

  @Test
  void idsAndQuotasApplyOnlyWithinASite() {
    var quota = new Manifest.Retention(DurableWorld.DAY_MS, Long.MAX_VALUE, false, 3);
    SiteWorld sites =
        new SiteWorld(1).start(1, 1).create(DurableWorld.specOf(quota, Manifest.Access.OPEN));
    SimPublisher eu = sites.addPublisher("eu");
    SimPublisher us = sites.addPublisher("us");
    Event first = eu.publishWithIdOf(null);
    eu.publishWithIdOf(first);
    sites.converge(sites.sites.keySet());

    Event again = us.publishWithIdOf(first);
    sites.converge(sites.sites.keySet());

    assertThat(sites.log("eu")).containsExactly(first, again);
    assertThat(sites.log("us")).containsExactly(first, again);
    assertThat(sites.keeper("us").status().usage())
        .filteredOn(usage -> usage.limit() == Limit.PUBLISHER_EVENTS)
        .singleElement()
        .returns(1L, Limit.Usage::used);
  }

  @Test
  void aBacklogOfSmallBatchesNeedsFewChecksOfSignatures() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    List<SimPublisher> publishers = List.of(sites.addPublisher("eu"), sites.addPublisher("eu"));
    sites.isolate("us");
    for (int i = 0; i < 1_000; i++) {
      publishers.get(i % 2).store(1);
    }
    sites.heal();

    sites.assertFlawless();
    assertThat(sites.keeper("us").signatureChecks).isBetween(2L, 100L);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2, 4})
  void aRecordWithoutTheSignatureOfItsAuthorIsNotImported(int forged) {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    sites.keeper("eu").tamper =
        SiteWorld.onShipments(
            shipment ->
                new Shipment(
                    shipment.batches().stream()
                        .map(
                            record ->
                                Bytes.wrap(
                                    new String(record.toArray(), StandardCharsets.ISO_8859_1)
                                        .replace("xxxx", "yyyy")
                                        .getBytes(StandardCharsets.ISO_8859_1)))
                        .toList(),
                    shipment.needs()));
    SimPublisher eu = sites.addPublisher("eu");
    sites.isolate("us");
    for (int i = 0; i < 5; i++) {
      eu.paddingBytes = i == forged ? 4 : 0;
      eu.store(1);
    }
    sites.heal();
    sites.world.run(10_000);

    assertThat(sites.log("us")).hasSizeLessThanOrEqualTo(forged);
    assertThat(sites.keeper("us").events)
        .contains(new KeeperEvent.Rejected(sites.keeper("eu").id, Refusal.INVALID));
    sites.keeper("eu").tamper = message -> message;
    sites.assertFlawless();
  }

  @Test
  void accessListsMustNameTheKeepersOfTheOtherSites() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    List<PeerId> keepers = sites.world.seeds();
    List<PeerId> all = Stream.concat(keepers.stream(), Stream.of(eu.id)).toList();

    List<PeerId> one = List.of(eu.id);
    for (Manifest.Access access :
        List.of(
            new Manifest.Access(one, null, null),
            new Manifest.Access(null, one, all),
            new Manifest.Access(null, null, one))) {
      restrict(sites, access);
      eu.store(1);
      sites.world.run(5_000);
      assertThat(sites.report("us", "eu").getProblem()).contains("an access list of the topic");
      assertThat(sites.keeper("us").status().report().getHeld()).isZero();
    }

    restrict(sites, new Manifest.Access(all, null, null));
    sites.assertFlawless();
  }

  /** Each event takes 20 s, and holds up what its keeper sends after it. */
  @Test
  void largeEventsCrossASlowLinkFromAGroup() {
    SiteWorld sites = SiteWorld.of(1, 3, 1);
    for (SimKeeper keeper : sites.sites.get("eu")) {
      long[] freeMs = {0};
      keeper.delayMs =
          message -> {
            if (!(message instanceof Supply supply)) {
              return 0;
            }
            long nowMs = sites.world.net.nowMs();
            freeMs[0] = Math.max(freeMs[0], nowMs) + 1 + supply.shipment().weight() / 10;
            return freeMs[0] - nowMs;
          };
    }
    SimPublisher eu = sites.addPublisher("eu");
    eu.paddingBytes = 200_000;

    eu.store(5);
    sites.world.run(240_000);

    assertThat(sites.log("us")).isEqualTo(eu.acknowledged);
  }

  private static void restrict(SiteWorld sites, Manifest.Access access) {
    sites.perform(
        CatalogueOperations.change(entry -> entry.with(entry.spec().withAccess(access)), false));
  }
}
