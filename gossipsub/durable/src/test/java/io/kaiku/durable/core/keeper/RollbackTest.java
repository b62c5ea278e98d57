package io.kaiku.durable.core.keeper;

import static io.kaiku.durable.core.keeper.HostFixture.DAY_MS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Starts a keeper with settings that are older than its store. */
class RollbackTest {
  private final HostFixture keeper = new HostFixture();

  private static Manifest manifest(long version, int days) {
    return HostFixture.manifest(version, new Manifest.Retention(days * DAY_MS, 1 << 20, false));
  }

  @Test
  void theStoredManifestAppliesInsteadOfAnOlderOne() {
    keeper.start("orders", manifest(2, 30));
    keeper.publish(HostFixture.SELF, 3);

    keeper.start("orders", manifest(1, 1));
    keeper.advance(2 * DAY_MS);

    assertThat(keeper.status().version()).isEqualTo(2);
    assertThat(keeper.status().report().getHeld()).isEqualTo(3);
    assertThat(keeper.warnings.getFirst()).contains("version 1", "stored version 2");

    keeper.warnings.clear();
    keeper.start("orders", manifest(2, 30));
    assertThat(keeper.warnings).isEmpty();
  }

  @Test
  void aLoneKeeperDoesNotIgnoreTheKeepersThatAreListedForIt() {
    Manifest alone = manifest(2, 1);
    keeper.start("orders", alone);
    var both = new TreeMap<>(Map.of(HostFixture.SELF, "", SimPeer.numbered(1), ""));
    var listed = new Manifest(1, both, List.of(), 2, 1, alone.retention(), alone.access());

    assertThatThrownBy(() -> keeper.start("orders", listed))
        .hasMessageContaining("give it a higher version");
  }

  @Test
  void aLoneKeeperDoesNotIgnoreItsFirstAccessList() {
    Manifest open = manifest(2, 1);
    keeper.start("orders", open);
    List<PeerId> list = List.of(SimPeer.numbered(1));

    for (var access :
        List.of(
            new Manifest.Access(list, null, null),
            new Manifest.Access(null, list, null),
            new Manifest.Access(null, null, list))) {
      var restricted = new Manifest(1, open.keepers(), List.of(), 1, 1, open.retention(), access);
      assertThatThrownBy(() -> keeper.start("orders", restricted))
          .hasMessageContaining("give it a higher version");
    }
  }

  private void startWithoutKeepers(Manifest manifest) {
    keeper.start(
        new Keeper.Config(
            "orders",
            HostFixture.SELF,
            manifest,
            Keeper.Succession.IMPLICIT,
            0,
            message -> true,
            ms -> ms));
  }

  private static Manifest readBy(long version, int... readers) {
    Manifest open = manifest(version, 1);
    var access =
        new Manifest.Access(null, IntStream.of(readers).mapToObj(SimPeer::numbered).toList(), null);
    return new Manifest(version, open.keepers(), List.of(), 1, 1, open.retention(), access);
  }

  @Test
  void anOlderFileWithoutKeepersDeletesNothing() {
    startWithoutKeepers(manifest(2, 30));
    keeper.publish(HostFixture.SELF, 3);

    for (int start = 0; start < 2; start++) {
      startWithoutKeepers(manifest(1, 1));
      keeper.advance(2 * DAY_MS);
    }

    assertThat(keeper.status().report().getHeld()).isEqualTo(3);
    assertThat(keeper.warnings.getFirst()).contains("version 1", "stored version 2");
    startWithoutKeepers(manifest(2, 1));
    keeper.advance(DAY_MS);
    assertThat(keeper.status().report().getHeld()).isZero();
  }

  @Test
  void aShorterListIsNotTakenForARollbackFromAVersionThatTheKeeperHasNumbered() {
    startWithoutKeepers(manifest(1, 1));
    startWithoutKeepers(readBy(1, 0, 1));

    assertThatThrownBy(() -> keeper.start("orders", readBy(1, 0)))
        .hasMessageContaining("give it a higher version");
  }

  @Test
  void expiryContinuesAfterAReleaseThatDoesNotStoreTheClock() {
    keeper.start("orders", manifest(1, 7));
    keeper.publish(HostFixture.SELF, 1);
    keeper.advance(24 * DAY_MS);
    keeper.publish(HostFixture.SELF, 3);
    keeper.advance(6 * DAY_MS);
    TopicStore store = keeper.store.topic("orders");
    SavedState.putHorizon(store, 23 * DAY_MS);
    SavedState.putClock(store, new RetentionClock.Saved(1, 0));

    keeper.start("orders", manifest(1, 7));
    assertThat(keeper.status().report().getHeld()).isEqualTo(3);
    keeper.advance(2 * DAY_MS);

    assertThat(keeper.status().report().getHeld()).isZero();
    assertThat(keeper.warnings).isEmpty();
  }

  @Test
  void aStoredTopicThatIsNoLongerKeptIsReportedOnce() {
    keeper.start("payments", manifest(1, 1));
    keeper.start("payments.dead", manifest(1, 1));
    keeper.warnings.clear();

    keeper.start("orders", manifest(1, 1));
    keeper.advance(DAY_MS);

    assertThat(keeper.warnings).singleElement().asString().contains("payments: ", "never expire");
  }
}
