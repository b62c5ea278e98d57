package io.kaiku.durable.core.keeper;

import static io.kaiku.durable.core.keeper.HostFixture.DAY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.TopicStore;
import org.junit.jupiter.api.Test;

/** Starts a keeper with settings that are older than its store. */
class RollbackTest {
  private final HostFixture keeper = new HostFixture();

  private static Manifest manifest(long version, int days) {
    return HostFixture.manifest(version, new Manifest.Retention(days * DAY_MS, 1 << 20, false));
  }

  @Test
  void theStoredDefinitionAppliesInsteadOfAnOlderOne() {
    keeper.start("orders", manifest(2, 30));
    keeper.publish(HostFixture.SELF, 3);

    keeper.start("orders", manifest(1, 1));
    keeper.advance(2 * DAY_MS);

    assertThat(keeper.status().report().getHeld()).isEqualTo(3);
    assertThat(keeper.warnings.getFirst()).contains("its settings are ignored", "version 2");

    keeper.warnings.clear();
    keeper.start("orders", manifest(2, 30));
    assertThat(keeper.warnings).isEmpty();
  }

  @Test
  void expiryContinuesAfterAReleaseThatDoesNotStoreTheClock() {
    keeper.start("orders", manifest(1, 7));
    keeper.publish(HostFixture.SELF, 1);
    keeper.advance(24 * DAY_MS);
    keeper.advance(1_000);
    keeper.publish(HostFixture.SELF, 3);
    keeper.advance(6 * DAY_MS);
    keeper.advance(1_000);
    TopicStore store = keeper.store.topic("orders");
    SavedState.putHorizon(store, 23 * DAY_MS);
    SavedState.putClock(store, new SavedState.Clock(1, 0));

    keeper.start("orders", manifest(1, 7));
    assertThat(keeper.status().report().getHeld()).isEqualTo(3);
    keeper.advance(2 * DAY_MS);
    keeper.advance(1_000);

    assertThat(keeper.status().report().getHeld()).isZero();
    assertThat(keeper.warnings).isEmpty();
  }

  @Test
  void anUnconvertedTopicThatIsNoLongerKeptIsReportedOnce() {
    EarlierStore.putManifest(keeper.store, "payments", manifest(1, 1));
    EarlierStore.putManifest(keeper.store, "payments.dead", manifest(1, 1));

    keeper.start("orders", manifest(1, 1));
    keeper.advance(DAY_MS);

    assertThat(keeper.warnings).singleElement().asString().contains("payments: ", "never expire");
  }
}
