package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.IdleCheck;
import io.kaiku.durable.core.rpc.DurableMessage.IdleReport;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Shipment;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The sites of an idle topic stop pulling, and still notice all that a pull would show. */
class IdleSitesSimTest {
  private final SiteWorld sites = SiteWorld.of(1, 3, 1, 1);
  private final SimPublisher eu = sites.addPublisher("eu");

  @BeforeEach
  void fallIdle() {
    eu.store(1);
    sites.world.run(20_000);
  }

  private List<DurableMessage> sentDuring(long durationMs) {
    List<DurableMessage> sent = new ArrayList<>();
    sites.world.keepers.forEach(
        keeper ->
            keeper.delayMs =
                message -> {
                  sent.add(message);
                  return 0;
                });
    sites.world.run(durationMs);
    return List.copyOf(sent);
  }

  @Test
  void idleSitesExchangeNothingForTheTopic() {
    assertThat(sentDuring(120_000))
        .noneMatch(message -> message instanceof Pull || message instanceof Supply)
        .filteredOn(IdleCheck.class::isInstance)
        .hasSize(6 * 40);
    assertThat(sites.report("us", "eu").getReachable()).isTrue();

    eu.store(1);
    sites.world.run(200);
    assertThat(sites.keeper("us").status().report().getHeld()).isEqualTo(2);
    sites.world.run(15_000);
    assertThat(sites.report("eu", "us").getUnconfirmed()).isZero();
    assertThat(sentDuring(30_000)).noneMatch(Pull.class::isInstance);
  }

  @Test
  void aLostShipmentAndLostReportsOnlyDelayAnEvent() {
    for (String site : List.of("us", "ap")) {
      sites.keeper(site).ignores =
          message -> message instanceof Supply || message instanceof IdleReport;
    }
    eu.store(1);
    sites.world.run(2_000);
    sites.world.keepers.forEach(keeper -> keeper.ignores = message -> false);
    sites.world.run(10_000);

    assertThat(sites.log("us")).isEqualTo(eu.acknowledged);
  }

  @Test
  void aLatePullOfAnEarlierSessionLosesNoEvent() {
    var late = new Pull(1, "us", true, new OriginVector(), List.of(), 1, 0, List.of(), false, true);
    sites.keeper("eu").receive(sites.keeper("us").id, late);
    sites.isolate("ap");
    eu.store(1);
    sites.world.run(10_000);

    assertThat(sites.log("us")).isEqualTo(eu.acknowledged);
  }

  @Test
  void aSilentLinkIsNoticedAndBypassed() {
    sites.cut("eu", "ap");
    eu.store(1);
    sites.world.run(15_000);

    assertThat(sites.report("ap", "eu").getReachable()).isFalse();
    assertThat(sites.log("ap")).isEqualTo(eu.acknowledged);
  }

  @Test
  void aNewLeaderAndARestartedKeeperGetPullsAgain() {
    sites.keeper("eu").kill();
    SimKeeper us = sites.keeper("us");
    us.cutPower();
    us.start();
    sites.world.run(30_000);
    eu.store(1);
    sites.addPublisher("us").store(1);

    sites.assertFlawless();
    sites.world.run(15_000);
    assertThat(sentDuring(30_000)).noneMatch(Pull.class::isInstance);
  }

  @Test
  void aKeeperThatParksNoSessionIsPulledFrom() {
    SimKeeper us = sites.keeper("us");
    us.kill();
    us.tamper =
        message ->
            message instanceof Supply supply && supply.inventory() != null
                ? new Supply(
                    supply.request(),
                    supply.number(),
                    supply.shipment(),
                    new Shipment.Inventory(
                        supply.inventory().held(),
                        supply.inventory().leader(),
                        supply.inventory().definition(),
                        List.of(),
                        null,
                        false,
                        0),
                    null)
                : message;
    us.start();
    sites.world.run(20_000);

    assertThat(sentDuring(30_000)).filteredOn(Pull.class::isInstance).hasSizeBetween(18, 20);
  }
}
