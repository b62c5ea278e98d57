package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.testing.TestServices;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

/** A table under a policy, in which its keeper may not publish. */
class TableRightsTest extends PolicyFixture {
  private static final String POLICY =
      """
      admin   may manage *
      keeper  may keep *
      pricing may publish, subscribe prices
      shop    may subscribe prices
      """;

  TableRightsTest() {
    super(POLICY);
  }

  @Test
  void readingAndWritingNeedTheirRights() throws Exception {
    EventBus keeper =
        network.start("keeper", Catalogues.keeperIn(directory.resolve("events")), admin);
    EventBus pricing = network.start("pricing", "", keeper);
    EventBus shop = network.start("shop", "", keeper);
    EventBus other = network.start("other", "", keeper);
    TestServices.apply(admin, POLICY, keeper, pricing, shop, other);
    Wait.value(admin.catalogue().declare(TopicDefinition.table("prices")));
    Wait.value(Prices.of(pricing).put("cold", 1));
    Prices.overwriteUntilCleaned(pricing);

    TableView<Integer> view = Wait.value(Prices.of(shop).view());
    assertThat(view.row("cold").orElseThrow())
        .returns(1, Row::value)
        .returns("pricing", Row::service);
    assertThat(Orders.failureOf(Prices.of(shop).put("cold", 0))).hasMessageContaining("publish");
    for (CompletionStage<?> read :
        List.of(
            Prices.of(other).get("cold"),
            Prices.of(other).view(),
            Prices.of(other).list("", "", 1))) {
      assertThat(Orders.failureOf(read))
          .isInstanceOfSatisfying(
              DurableException.class, e -> assertThat(e.isDenied()).as("%s", e).isTrue());
    }

    Wait.value(
        admin.catalogue().change("prices", table -> table.withKeyExpiry(Duration.ofMillis(100))));
    Wait.until("the keys have expired", () -> view.asMap().isEmpty());
    TestServices.apply(admin, POLICY.replace("shop    may subscribe prices", ""), keeper, shop);
    Wait.until(
        "the view has ended",
        () -> catchThrowable(() -> view.get("cold")) instanceof DurableException);
  }
}
