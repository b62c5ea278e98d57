package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SimDisk;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The sites of a topic are set, added and removed, and clients choose among them. */
class SiteChangesSimTest {
  private static SiteWorld withOrderedTopic(TopicSpec spec, int... keepers) {
    SiteWorld sites = new SiteWorld(1).start(keepers);
    sites.perform(CatalogueOperations.declare(defaults -> spec));
    return sites;
  }

  @Test
  void aTopicWithoutSitesGoesToTheSiteOfItsCreator() {
    SiteWorld sites = new SiteWorld(1).start(1, 1);

    assertThat(sites.attempt("ap", CatalogueOperations.declare(defaults -> DurableWorld.SPEC)))
        .asString()
        .contains("could both create");
    sites.attempt("us", CatalogueOperations.declare(defaults -> DurableWorld.SPEC));

    assertThat(sites.keeper("us").machine().keeps(TOPIC)).isTrue();
    assertThat(sites.keeper("eu").machine().keeps(TOPIC)).isFalse();
  }

  @Test
  void sitesAreAddedAndRemovedUnderLoad() {
    SiteWorld sites = withOrderedTopic(DurableWorld.SPEC, 3, 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    SimMember billing = sites.addMember("eu", "billing", OriginFilter.UNSTATED);
    eu.store(200);
    eu.publishEvery(20);

    sites.perform(SiteWorld.setSites(false, "eu", "us", "ap"));
    SimPublisher us = sites.addPublisher("us");
    us.publishEvery(20);
    sites.world.run(3_000);
    sites.perform(SiteWorld.setSites(false, "eu", "ap"));
    sites.world.run(2_000);
    Stream.of(eu, us).forEach(SimProcess::kill);

    sites.assertFlawless("eu", "ap");
    assertThat(eu.failures()).isEmpty();
    assertThat(us.stored).isPositive();
    assertThat(us.failures()).last().asString().contains("the site has been removed");
    assertThat(billing.handled)
        .containsAll(eu.acknowledged)
        .doesNotContainAnyElementsOf(us.acknowledged);
    assertThat(sites.log("us")).containsAll(us.acknowledged);

    sites.perform(SiteWorld.setSites(false, "eu", "us", "ap"));
    sites.addPublisher("us").store(1);
    sites.assertFlawless();
  }

  @Test
  void aNewSiteImportsWhatIsRetainedAndMissesNothing() {
    var small = new Manifest.Retention(DurableWorld.DAY_MS, 24 << 10, true);
    SiteWorld sites = withOrderedTopic(DurableWorld.specOf(small, Manifest.Access.OPEN), 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    eu.paddingBytes = 200;
    sites.world.publishFor(30_000).run(3_000);
    List<Event> retained = sites.log("eu");

    sites.perform(
        CatalogueOperations.change(
            entry -> entry.with(DurableWorld.SPEC).with(entry.site().with(List.of("eu", "us"))),
            false));
    SimMember index = sites.addMember("us", "index", OriginFilter.ALL);
    sites.converge(sites.sites.keySet());

    assertThat(retained.size()).isLessThan((int) eu.stored);
    assertThat(sites.log("us")).isEqualTo(retained);
    assertThat(index.missed).isZero();
    assertThat(sites.keeper("us").losses()).isEmpty();
  }

  @Test
  void aClientThatHasJustConnectedWaitsForTheOtherSitesOfATopic() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    sites.world.unannouncedSites.add("us");
    sites.world.net.after(1_500, sites.world.unannouncedSites::clear);

    assertThat(sites.perform(CatalogueOperations.delete())).isTrue();

    assertThat(sites.world.running()).noneMatch(keeper -> keeper.machine().keeps(TOPIC));
  }

  @Test
  void aSilentSiteStopsEachChangeExceptItsForcedRemoval() {
    SiteWorld sites = SiteWorld.of(1, 1, 1, 1);
    sites.destroy("ap");

    assertThat(sites.refusalOf(CatalogueOperations.change(entry -> entry, false)))
        .contains("the data centre ap");
    assertThat(sites.refusalOf(CatalogueOperations.delete())).contains("the data centre ap");
    assertThat(sites.refusalOf(SiteWorld.setSites(false, "eu", "us")))
        .contains("if the site is lost, force the change");
    assertThat(
            sites.perform(
                SiteOperations.declare(defaults -> DurableWorld.SPEC, List.of("eu", "us", "ap"))))
        .isPresent();

    assertThat(sites.perform(SiteWorld.setSites(true, "eu", "us")).site().all())
        .containsExactly("eu", "us");
    assertThat(sites.perform(CatalogueOperations.delete())).isTrue();
    assertThat(sites.world.running()).noneMatch(keeper -> keeper.machine().keeps(TOPIC));
  }

  @Test
  void aSiteThatWasRemovedInItsAbsenceStopsAndCanBeAddedAgain() {
    SiteWorld sites = SiteWorld.of(1, 1, 1, 3);
    SimPublisher ap = sites.addPublisher("ap");
    sites.isolate("ap");
    ap.store(3);
    sites.perform(SiteWorld.setSites(true, "eu", "us"));

    sites.heal();
    sites.world.run(25_000);

    assertThat(ap.refusal()).contains("the site has been removed");
    sites.perform(SiteWorld.setSites(false, "eu", "us", "ap"));
    sites.world.run(25_000);
    sites.addPublisher("ap").store(1);
    sites.assertFlawless();
  }

  @Test
  void aTopicDoesNotLeaveAllItsSitesAtOnce() {
    SiteWorld sites = withOrderedTopic(DurableWorld.SPEC, 1, 1);

    assertThat(sites.refusalOf(SiteWorld.setSites(false, "us"))).contains("first add the new site");
  }

  @Test
  void aSiteIsRemovedOnlyWhenTheOthersHaveItsEvents() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    SimPublisher us = sites.addPublisher("us");
    sites.keeper("us").mutedTo = sites.keeper("eu").id::equals;
    us.store(10);
    assertThat(sites.refusalOf(SiteWorld.setSites(false, "eu")))
        .contains(
            "the site us takes no new events, and still hands its events over to eu",
            "repeat the change");
    sites.world.net.after(10_000, () -> sites.keeper("us").mutedTo = peer -> false);

    sites.perform(SiteWorld.setSites(false, "eu"));
    sites.destroy("us");

    assertThat(sites.log("eu")).isEqualTo(us.acknowledged);
  }

  @Test
  void aRunningClientStaysWithItsKeepersAndANewOneNeedsItsOwnSite() {
    SiteWorld sites = withOrderedTopic(DurableWorld.SPEC, 1, 1);
    SimPublisher running = sites.addPublisher("us");
    running.store(1);
    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    sites.awaitActive();

    sites.world.run(3_000);
    sites.keeper("us").kill();
    running.store(1);
    assertThat(sites.addPublisher("us").refusal()).contains("no keeper of the site us responds");
    assertThat(sites.addPublisher("ap").refusal())
        .contains("kept in the sites eu, us", "kaiku.durable.site");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 300})
  void aNewClientDoesNotTakeAnotherTopicOfTheSameNameWhileItsOwnSiteIsDown(int delayOfUsMs) {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    sites.addSite("ap", 1);
    var rival = CatalogueRequest.declare(TOPIC, DurableWorld.SPEC);
    assertThat(sites.world.operator().ask(sites.keeper("ap"), rival).outcome())
        .isEqualTo(CatalogueReply.Outcome.DONE);
    SimKeeper own = sites.keeper("eu");
    own.kill();
    sites.keeper("us").serviceMs = message -> message instanceof Describe ? delayOfUsMs : 0;

    SimPublisher publisher = sites.addPublisher("eu");
    assertThat(publisher.refusal()).contains("no keeper of the site eu responds");

    own.start();
    publisher.store(10);
    assertThat(sites.log("eu")).hasSize(10);
    assertThat(sites.keeper("ap").status().report().getHeld()).isZero();
  }

  @Test
  void aFullSiteHoldsUpNoNewOneAndEachStatusNamesIt() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    SimPublisher eu = sites.addPublisher("eu");
    eu.paddingBytes = 500;
    SimDisk disk = sites.keeper("us").disk;
    disk.capacity(disk.used() + 2_000);
    sites.world.publishFor(20_000);
    sites.addSite("ap", 1);

    sites.perform(SiteWorld.setSites(false, "eu", "us", "ap"));

    sites.addPublisher("ap").store(1);
    for (String site : List.of("eu", "ap")) {
      assertThat(sites.report(site, "us").getProblem()).contains("its disk is full");
    }
    disk.capacity(Long.MAX_VALUE);
    sites.assertFlawless();
  }

  @Test
  void aRemovedSiteRefusesAnEventForGood() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    SimPublisher us = sites.addPublisher("us");
    us.publishEvery(20);

    sites.perform(SiteWorld.setSites(false, "eu"));
    sites.world.run(3_000);
    us.kill();
    sites.perform(SiteWorld.setSites(false, "eu", "us"));

    assertThat(us.notStored).isNotEmpty();
    assertThat(us.unknown).isEmpty();
    sites.assertFlawless();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aRunningPublisherMovesToItsSiteAfterThatIsRebuiltWithNewKeys(int keepers) {
    SiteWorld sites = SiteWorld.of(1, 1, keepers);
    SimPublisher us = sites.addPublisher("us");
    us.store(5);
    sites.converge(sites.sites.keySet());
    sites.sites.get("us").forEach(SimKeeper::kill);
    sites.addSite("us", keepers);

    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    us.store(5);

    assertThat(us.failures()).isEmpty();
    sites.assertFlawless();
  }

  @Test
  void aSubscriptionStatesItsOriginsOnce() {
    SiteWorld sites = SiteWorld.of(1, 1, 1);
    SimMember undecided = sites.addMember("eu", "index", OriginFilter.UNSTATED);
    sites.world.run(3_000);
    assertThat(undecided.failure).contains("must state its origins");

    SimMember first = sites.addMember("eu", "index", OriginFilter.ALL);
    sites.world.runUntil("it has begun", () -> first.ready);
    first.stop();
    SimMember other = sites.addMember("eu", "index", OriginFilter.OWN);
    SimMember inheriting = sites.addMember("eu", "index", OriginFilter.UNSTATED);
    sites.addPublisher("us").store(1);

    sites.world.runUntil("it has the event of us", () -> !inheriting.handled.isEmpty());
    assertThat(other.failure)
        .contains("handles the events of all sites, and not those of its own site");
  }

  @Test
  void aSubscriptionFromBeforeTheSitesKeepsToItsOwnSite() {
    SiteWorld sites = withOrderedTopic(DurableWorld.SPEC, 1, 1);
    SimMember running = sites.addMember("eu", "index", OriginFilter.UNSTATED);
    sites.world.runUntil("it has begun", () -> running.ready);

    SimMember wider = sites.addMember("eu", "index", OriginFilter.ALL);
    SimMember same = sites.addMember("eu", "index", OriginFilter.OWN);
    sites.world.run(3_000);

    assertThat(wider.failure)
        .contains("handles the events of its own site, and not those of all sites");
    assertThat(same.ready).isTrue();
  }

  @Test
  void aNewSiteKnowsTheFormerPublishers() {
    SiteWorld sites = new SiteWorld(1).start(1, 1);
    SimPublisher former = sites.addPublisher("eu");
    var before = new Manifest.Access(List.of(former.id), null, null);
    var after = new Manifest.Access(sites.world.seeds(), null, null);
    sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC.withAccess(before)));
    former.store(1);
    sites.perform(
        CatalogueOperations.change(entry -> entry.with(entry.spec().withAccess(after)), false));

    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    sites.converge(sites.sites.keySet());

    List<PeerId> reported = new ArrayList<>();
    sites.addMember("us", "index", OriginFilter.ALL).ignores =
        message -> {
          if (message instanceof DurableMessage.Description description
              && description.manifest().siteName().equals("us")) {
            reported.addAll(description.enforcement().formerPublishers());
          }
          return false;
        };
    sites.world.run(3_000);
    assertThat(reported).contains(former.id);
  }

  @Test
  void whatCannotHaveSitesSaysWhy() {
    List<String> both = List.of("eu", "us");
    var spanning = DurableWorld.ordered(1, 3);
    long version = spanning.operator().find(TOPIC).version();
    assertThat(
            spanning
                .operator()
                .ask(CatalogueRequest.replicate(TOPIC, version, DurableWorld.SPEC, both, 1, true))
                .text())
        .contains("not all in one named data centre");

    var lone = EarlierKeeper.start(new DurableWorld(1));
    lone.addPublisher().store(1);
    EarlierKeeper.stop(lone, 1, List.of());
    lone.keeper(0).start();
    assertThat(
            lone.operator()
                .ask(CatalogueRequest.replicate("a.postbox", 0, DurableWorld.SPEC, both, 1, true))
                .text())
        .contains("it is a postbox");
    assertThat(
            lone.operator()
                .ask(CatalogueRequest.replicate("a", 0, DurableWorld.SPEC, List.of("us"), 1, true))
                .text())
        .contains("do not include eu");
    version = lone.operator().perform(CatalogueRequest.convert(TOPIC, false)).getFirst().version();
    assertThat(
            lone.operator()
                .ask(CatalogueRequest.replicate(TOPIC, version, DurableWorld.SPEC, both, 1, true))
                .text())
        .contains("from before its conversion");
  }
}
