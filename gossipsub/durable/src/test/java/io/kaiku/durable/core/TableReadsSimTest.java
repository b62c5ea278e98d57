package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TableRules;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reads of a group, which commit no entry. */
class TableReadsSimTest {
  private final DurableWorld world =
      new DurableWorld(1).startOrdered(3, DurableWorld.SPEC.asTable(TableRules.PLAIN));
  private final SimTableUser.History history = new SimTableUser.History();
  private final SimTableUser near = new SimTableUser(world, "eu", history);
  private final SimTableUser far = new SimTableUser(world, "us", history);

  @BeforeEach
  void write() {
    near.put("tea");
    assertThat(near.read(List.of("tea"))).containsEntry("tea", "v0");
    world.run(5_000);
  }

  @Test
  void readsAreNotLogged() {
    List<Integer> entries = new ArrayList<>();
    world.onProposed = entries::add;

    for (int i = 0; i < 20; i++) {
      assertThat(near.read(List.of("tea"))).containsEntry("tea", "v0");
    }

    assertThat(entries).as("only the periodic entries").hasSizeLessThan(3);
  }

  @Test
  void aLeaderThatIsCutOffServesNoRead() {
    SimKeeper old = deposeLeader();

    near.get("tea");

    assertThat(near.await()).isFalse();
    assertThat(old.log.leads()).isTrue();
    assertThat(history.checker.violations()).isEmpty();
  }

  @Test
  void theVotersOfALaterLeaderConfirmNoRead() {
    SimKeeper old = deposeLeader();
    List<Long> checks = new ArrayList<>();
    List<Long> confirmed = new ArrayList<>();
    for (SimKeeper keeper : world.keepers) {
      keeper.tamper =
          message -> {
            if (message instanceof DurableMessage.TermConfirmed(long request)) {
              confirmed.add(request);
            } else if (message instanceof DurableMessage.TermCheck check && keeper.equals(old)) {
              // The check crosses the cut, of which the old leader's log learns nothing.
              checks.add(check.request());
              world.keepers.stream()
                  .filter(other -> !other.equals(old))
                  .forEach(
                      other ->
                          other.later(1, () -> other.receive(old.id, Envelope.GROUP, message)));
            }
            return message;
          };
    }

    near.get("tea");

    assertThat(near.await()).isFalse();
    assertThat(checks).isNotEmpty().noneMatch(confirmed::contains);
  }

  /** Cuts the leader off with a reader, and lets its successor change the key. */
  private SimKeeper deposeLeader() {
    SimKeeper old = world.awaitLeader();
    old.clingsToLead = true;
    world.partition(old, near.reader);
    world.runUntil("the others take a write", () -> far.put("tea") != null && far.await());
    return old;
  }

  @Test
  void aViewThatGetsNoAnnouncedChangeReportsIt() {
    near.view.awaitValues(Map.of("tea", "v0"));
    for (SimKeeper keeper : world.keepers) {
      keeper.tamper =
          message ->
              message instanceof DurableMessage.Page page
                  ? new DurableMessage.Page(
                      page.client(), page.request(), page.changes(), List.of(), false)
                  : message;
    }
    near.put("tea");
    world.runUntil("the view is not current", () -> !near.view.isCurrent);
    assertThat(near.view.problem).contains(Refusal.ROW_MISSING.text());

    world.keepers.forEach(keeper -> keeper.tamper = message -> message);
    near.view.awaitValues(Map.of("tea", "v1"));
  }
}
