package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Topics that share only their name stay apart, and old copies of a topic keep its order. */
class SiteIdentitySimTest {
  private final SiteWorld sites = new SiteWorld(1).start(1, 1);
  private final SimKeeper eu = sites.keeper("eu");

  /** Gives sites to a topic of eu, and returns a backup from before that. */
  private SimDisk replicateAfterBackup(int earlierEvents) {
    sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC));
    SimPublisher publisher = sites.addPublisher("eu");
    publisher.store(earlierEvents);
    SimDisk backup = eu.disk.copy();
    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    publisher.store(20);
    sites.converge(sites.sites.keySet());
    publisher.kill();
    return backup;
  }

  private void ask(String site, CatalogueRequest request) {
    assertThat(sites.world.operator().ask(sites.keeper(site), request).outcome())
        .isEqualTo(CatalogueReply.Outcome.DONE);
  }

  private TopicSite siteOf(String site) {
    return sites.keeper(site).machine().manifest(TOPIC).site();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 3})
  void aBackupFromBeforeTheSitesRejoinsBeforeItTakesEvents(int earlierEvents) {
    eu.restore(replicateAfterBackup(earlierEvents));
    eu.start();
    sites.addPublisher("eu").store(20);

    sites.assertFlawless();
    assertThat(sites.log("eu")).hasSize(earlierEvents + 40).isEqualTo(sites.log("us"));
  }

  @Test
  void aBackupThatHasTakenNoEventWhileItWasCutOffJoinsWithoutForce() {
    SimDisk backup = replicateAfterBackup(3);
    sites.isolate("eu");
    eu.restore(backup);
    eu.start();
    sites.world.run(20_000);
    sites.heal();
    sites.world.run(5_000);

    assertThat(sites.attempt("us", CatalogueOperations.change(entry -> entry, false)))
        .asString()
        .contains("set its sites first");
    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    sites.addPublisher("eu").store(1);

    sites.assertFlawless();
  }

  @Test
  void aBackupThatLacksNothingJoinsWithItsNewEvents() {
    sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC));
    SimDisk backup = eu.disk.copy();
    sites.perform(SiteWorld.setSites(false, "eu", "us"));
    sites.addPublisher("us").store(5);
    sites.isolate("eu");
    eu.restore(backup);
    eu.start();
    sites.addPublisher("eu").store(2);
    sites.heal();

    sites.perform(SiteWorld.setSites(false, "eu", "us"));

    sites.assertFlawless();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSiteThatWouldReorderItsEventsJoinsOnlyByForce(boolean isWiped) {
    SimDisk backup = replicateAfterBackup(0);
    sites.isolate("eu");
    if (isWiped) {
      eu.wipe();
      eu.start();
      sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC));
    } else {
      eu.restore(backup);
      eu.start();
    }
    sites.addPublisher("eu").store(2);
    sites.heal();
    sites.world.run(25_000);

    assertThat(sites.report("us", "eu").getProblem())
        .contains("has an ordinary topic of this name, with 2 events");
    assertThat(sites.report("eu", "us").getProblem()).contains("exchanges no events");
    assertThat(eu.warnings()).anyMatch(text -> text.contains("exchanges no events"));
    for (String from : sites.sites.keySet()) {
      assertThat(sites.attempt(from, SiteWorld.setSites(false, "eu", "us")))
          .asString()
          .contains("with 2 events", "which reorders them", "force the change");
    }
    assertThat(sites.attempt("us", SiteOperations.complete()))
        .asString()
        .contains("the site eu has another topic");
    assertThat(sites.log("us")).hasSize(20);

    sites.perform(SiteWorld.setSites(true, "eu", "us"));
    assertThat(sites.verdict(sites.sites.keySet()).reordered()).isPositive();
    assertThat(sites.log("eu")).hasSize(22).hasSameElementsAs(sites.log("us"));
  }

  @Test
  void anEmptyTopicThatJoinsTakesTheDefinitionOfTheOthers() {
    sites.addSite("ap", 1);
    var month = DurableWorld.WEEK.withAge(30 * DurableWorld.DAY_MS);
    ask("eu", CatalogueRequest.declare(TOPIC, DurableWorld.SPEC.with(month)));
    sites.addPublisher("eu").store(3);
    ask("us", CatalogueRequest.declare(TOPIC, DurableWorld.SPEC));
    eu.serviceMs = message -> message instanceof Manage ? 300 : 0;

    sites.perform(SiteWorld.setSites(false, "eu", "us", "ap"));

    assertThat(sites.world.keepers)
        .allMatch(keeper -> keeper.machine().manifest(TOPIC).retention().equals(month));
    sites.assertFlawless();
  }

  @Test
  void settingTheSitesAgainWaitsForARestoredSite() {
    sites.create(DurableWorld.SPEC);
    eu.restore(eu.disk.copy());
    eu.start();
    sites.keeper("us").mutedTo = eu.id::equals;

    assertThat(sites.refusalOf(SiteWorld.setSites(false, "eu", "us")))
        .contains("waits for the site us");
  }

  @Test
  void twoOrdinaryTopicsAreMergedOnlyByForce() {
    for (String site : sites.sites.keySet()) {
      ask(site, CatalogueRequest.declare(TOPIC, DurableWorld.SPEC));
    }
    for (String site : sites.sites.keySet()) {
      sites.isolate(site);
      sites.addPublisher(site).store(1);
      sites.heal();
    }

    assertThat(sites.refusalOf(SiteWorld.setSites(false, "eu", "us")))
        .contains("in the site us", "with 1 event, which would be merged");
    assertThat(siteOf("eu")).isEqualTo(TopicSite.NONE);

    sites.perform(SiteWorld.setSites(true, "eu", "us"));
    sites.assertFlawless();
  }

  @Test
  void twoReplicatedTopicsExchangeNothingUnlessTheyAreMergedByForce() {
    List<String> both = List.of("eu", "us");
    ask("eu", CatalogueRequest.replicate(TOPIC, 0, DurableWorld.SPEC, both, 1, false));
    ask("us", CatalogueRequest.replicate(TOPIC, 0, DurableWorld.SPEC, both, 2, false));
    both.forEach(site -> sites.perform(SiteOperations.resume(site)));
    both.forEach(site -> sites.addPublisher(site).store(1));
    sites.world.run(5_000);

    assertThat(sites.log("eu")).hasSize(1);
    assertThat(sites.report("eu", "us").getProblem()).contains("another replicated topic");
    assertThat(sites.refusalOf(SiteWorld.setSites(false, "eu", "us")))
        .contains("another replicated topic");

    sites.perform(SiteWorld.setSites(true, "eu", "us"));
    sites.assertFlawless();
  }

  @Test
  void aTopicWithoutASharedIdIsKnownByItsSites() {
    List<String> both = List.of("eu", "us");
    both.forEach(
        site -> ask(site, CatalogueRequest.replicate(TOPIC, 0, DurableWorld.SPEC, both, 0, false)));
    sites.addPublisher("eu").store(1);
    sites.addSite("ap", 1);

    sites.perform(SiteWorld.setSites(false, "eu", "us", "ap"));

    sites.assertFlawless();
  }

  @ParameterizedTest
  @ValueSource(strings = {"eu", "sa"})
  void changesLeaveATopicOfTheSameNameInAnotherSiteAlone(String from) {
    sites.create(DurableWorld.SPEC).addSite("ap", 1);
    ask("ap", CatalogueRequest.declare(TOPIC, DurableWorld.SPEC));
    eu.serviceMs = message -> 200;

    sites.attempt(from, SiteWorld.setSites(false, "eu"));
    assertThat(siteOf("us").isRemoved()).isTrue();
    sites.attempt(from, CatalogueOperations.delete());

    assertThat(eu.machine().keeps(TOPIC)).isFalse();
    assertThat(siteOf("ap")).isEqualTo(TopicSite.NONE);
  }

  @Test
  void anOrdinaryTopicGetsSitesBesideAReplicatedOneOfTheSameName() {
    sites.create(DurableWorld.SPEC).start(1, 1);
    ask("ap", CatalogueRequest.declare(TOPIC, DurableWorld.SPEC));

    sites.attempt("ap", SiteWorld.setSites(false, "ap", "sa"));

    assertThat(siteOf("sa").all()).containsExactly("ap", "sa");
    assertThat(siteOf("eu").all()).containsExactly("eu", "us");
  }

  @Test
  void aCreationIsCompleteOnlyWhenAllSitesTakeEvents() {
    SimKeeper us = sites.keeper("us");
    us.obeysClients = false;
    var declaration = SiteOperations.declare(defaults -> DurableWorld.SPEC, List.of("eu", "us"));
    assertThat(sites.refusalOf(declaration)).contains("in the site us", "may not manage");
    assertThat(sites.perform(declaration)).as("the declaration of a service").isPresent();
    assertThat(sites.refusalOf(SiteOperations.complete())).contains("may not manage");

    us.obeysClients = true;
    us.mutedTo = eu.id::equals;
    assertThat(sites.refusalOf(SiteOperations.complete()))
        .contains("the site eu has the topic, but waits for the site us", "do not respond");

    us.mutedTo = peer -> false;
    TopicEntry entry = sites.perform(SiteOperations.complete());
    assertThat(sites.sites.keySet()).allMatch(sites::isActive);
    assertThat(siteOf("us").sharedId()).isEqualTo(entry.site().sharedId()).isNotZero();
  }
}
