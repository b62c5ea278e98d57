package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A table whose sites change, or only wait. */
class TableHomeSimTest {
  private final SiteWorld sites = new SiteWorld(1);
  private final DurableWorld world = sites.world;
  private final SimTableUser.History history = new SimTableUser.History();

  private void start(String writers) {
    List<String> names = List.of("eu", "us", "ap");
    names.forEach(site -> sites.addSite(site, 1));
    TopicSpec spec = DurableWorld.SPEC.asTable(new TableRules(writers, 0));
    sites.perform(SiteOperations.declare(defaults -> spec, names));
    sites.awaitActive();
  }

  private String change(CatalogueSession.Operation<TopicEntry> operation) {
    var client =
        new SimClient<>(
            world,
            "us",
            DurableWorld.TOPIC,
            (config, own) -> new CatalogueSession<TopicEntry>(config),
            operation);
    world.runUntil(
        "the change has ended",
        () ->
            client.events.stream()
                .anyMatch(event -> event.toString().matches("(?s)(Done|Failed).*")));
    client.kill();
    return client.events.getLast().toString();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRunningWriterFollowsTheHome(boolean isLost) {
    start("eu");
    var user = new SimTableUser(world, "us", history);
    var left = new SimTableUser(world, "eu", history);
    user.put("a");
    assertThat(user.await()).isTrue();
    sites.converge(List.of("eu", "us", "ap"));
    left.view.awaitValues(Map.of("a", "v0"));
    if (isLost) {
      sites.keeper("eu").kill();
    }

    assertThat(change(SiteWorld.setSites(isLost, "us", "ap"))).startsWith("Done");
    TableRules rules = new TableRules("us", 0);
    assertThat(
            change(
                CatalogueOperations.change(
                    entry -> entry.with(entry.spec().asTable(rules)), false)))
        .startsWith("Done");

    world.runUntil("the writer has moved", () -> user.put("b") != null && user.await());
    var late = new SimTableUser(world, "ap", history);
    world.runUntil("a new writer works", () -> late.put("c") != null && late.await());
    assertThat(user.read(List.of("a", "b", "c"))).hasSize(3);
    world.run(20_000);
    assertThat(left.view.isCurrent).as("a view of the removed site").isFalse();
    if (isLost) {
      sites.sites.get("eu").getFirst().start();
      world.run(5_000);
    }
    assertThat(change(SiteWorld.setSites(true, "us", "ap", "eu")))
        .contains("deleted keys would return");
  }

  @Test
  void sitesStopCleaningWhenNothingIsWritten() {
    start(TableRules.EVERY_SITE);
    var user = new SimTableUser(world, "eu", history);
    user.valueBytes = 30_000;
    for (int i = 0; i < 500; i++) {
      user.put("k" + (i < 200 ? i : 0));
      world.run(20);
    }
    assertThat(user.await()).isTrue();
    world.run(60_000);
    long settled = sites.keeper("eu").status().report().getLastOffset();

    world.run(60_000);

    assertThat(sites.keeper("eu").status().report().getOffsets().getFirst())
        .as("the cleaned log")
        .isGreaterThan(1);
    assertThat(sites.keeper("eu").status().report().getLastOffset()).isEqualTo(settled);
  }

  @Test
  void aSiteWithAnOrdinaryTopicOfTheSameNameDoesNotJoin() {
    sites.start(1, 1);
    TopicSpec table = DurableWorld.SPEC.asTable(new TableRules("eu", 0));
    sites.perform(SiteOperations.declare(defaults -> table, List.of("eu")));
    // Release 1.2 sends this request without a shared ID.
    var request =
        CatalogueRequest.replicate(
            DurableWorld.TOPIC, 0, DurableWorld.SPEC, List.of("eu", "us"), 0, false);
    assertThat(world.operator().ask(sites.keeper("us"), request).outcome())
        .isEqualTo(CatalogueReply.Outcome.DONE);

    assertThat(sites.refusalOf(SiteWorld.setSites(false, "eu", "us")))
        .contains("an ordinary topic in another");
    world.run(10_000);
    assertThat(sites.isActive("us")).isFalse();
  }
}
