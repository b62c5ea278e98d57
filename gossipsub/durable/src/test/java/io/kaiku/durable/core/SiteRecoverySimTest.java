package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A site of a replicated topic that returns with an older store, or with none. */
class SiteRecoverySimTest {
  private final SiteWorld sites = SiteWorld.of(1, 1, 1, 1);
  private final SimKeeper keeper = sites.keeper("eu");
  private final SimPublisher eu = sites.addPublisher("eu");

  @Test
  void aRestoredSiteRecoversItsEventsAndStoresNoRepeatedBatchTwice() {
    eu.store(3);
    SimDisk backup = keeper.disk.copy();
    Event withId = eu.publishWithIdOf(null);
    eu.store(100);
    eu.ignores = DurableMessage.Ack.class::isInstance;
    eu.publish(5);
    sites.world.run(2_000);

    keeper.restore(backup);
    keeper.start();
    eu.ignores = message -> false;
    eu.store(2);
    eu.publishWithIdOf(withId);

    sites.assertFlawless();
    assertThat(eu.failures()).isEmpty();
    assertThat(sites.log("eu")).hasSize(111);
    assertThat(keeper.losses()).isEmpty();
  }

  @Test
  void aRestoredSiteWaitsForAnUnreachableOneUntilItIsResumed() {
    SimDisk backup = keeper.disk.copy();
    eu.store(10);
    sites.converge(sites.sites.keySet());
    sites.isolate("ap");
    keeper.restore(backup);
    keeper.start();
    sites.world.run(1_000);

    assertThat(eu.refusal())
        .contains("its site is new or restored", "kaiku topics resume")
        .endsWith("it waits for ap");
    assertThat(sites.report("eu", "ap").getProblem())
        .contains("the site eu takes no events until it is contacted by this one");
    assertThat(sites.log("eu")).hasSize(10);
    sites.perform(SiteOperations.resume("eu"));
    eu.store(1);
    sites.heal();
    sites.assertFlawless();
  }

  @Test
  void aSiteThatIsCreatedAgainGetsItsOwnEventsBack() {
    eu.store(100);
    sites.converge(sites.sites.keySet());
    assertThat(sites.perform(SiteOperations.deleteIn("eu"))).isTrue();
    sites.world.run(2_000);
    assertThat(sites.report("us", "eu").getProblem()).contains("does not have the topic");

    sites.perform(SiteOperations.declare(defaults -> DurableWorld.SPEC, List.of("eu", "us", "ap")));
    sites.addPublisher("eu").store(1);

    sites.assertFlawless();
    assertThat(sites.log("eu")).hasSize(101);
  }

  @Test
  void aLostCheckpointRepeatsNoImport() {
    SimPublisher us = sites.addPublisher("us");
    us.store(10);
    sites.converge(sites.sites.keySet());
    eu.store(200);
    sites.world.run(1_300_000);
    eu.store(1);

    keeper.changeStore(store -> store.topic(Envelope.GROUP).dropBefore(Long.MAX_VALUE));
    keeper.changeStore(store -> assertThat(StoppedKeeper.checkpointOf(store)).isNull());
    keeper.start();
    us.store(1);

    sites.assertFlawless();
  }

  @Test
  void aStoreThatIsRolledBackUnnoticedIsReportedAndRecovered() {
    eu.store(3);
    keeper.stop();
    SimDisk snapshot = keeper.disk.copy();
    keeper.start();
    eu.store(10);
    sites.converge(sites.sites.keySet());

    keeper.kill();
    keeper.disk = snapshot;
    keeper.start();
    sites.converge(sites.sites.keySet());
    sites.addPublisher("eu").store(1);

    sites.assertFlawless();
    assertThat(keeper.losses())
        .singleElement()
        .asString()
        .contains("the store of the site eu has been rolled back");
  }

  @Test
  void numbersThatARolledBackSiteHasUsedAgainAreReportedInTheOthers() {
    eu.store(3);
    keeper.stop();
    SimDisk snapshot = keeper.disk.copy();
    keeper.start();
    eu.store(10);
    sites.converge(sites.sites.keySet());

    sites.isolate("eu");
    keeper.kill();
    keeper.disk = snapshot;
    keeper.start();
    SimPublisher later = sites.addPublisher("eu");
    later.store(10);
    later.store(1);
    sites.heal();
    sites.converge(sites.sites.keySet());

    assertThat(sites.keeper("us").losses())
        .singleElement()
        .asString()
        .contains("the store of the site eu has been rolled back");
    assertThat(sites.log("us")).endsWith(later.acknowledged.getLast());
  }
}
