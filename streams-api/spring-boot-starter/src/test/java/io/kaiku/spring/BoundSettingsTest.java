package io.kaiku.spring;

import static io.kaiku.spring.Sources.application;
import static io.kaiku.spring.Sources.variables;
import static io.kaiku.spring.Sources.yaml;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the settings that a running bus has received from Spring's property sources. */
class BoundSettingsTest {
  private static final String PEER = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";

  interface Stock {
    int available();
  }

  @Test
  void aProfileReplacesAListAndNamesKeepTheirSpelling() {
    application(
            yaml(
                """
                spring.application.name: shop
                kaiku.bus.settings:
                  node.name: till
                  services:
                    address-book: {a: "${peer}", b: "${peer}"}
                    access:
                      prices.callers: [a, b]
                  durable.topics:
                    shop/orders: {max-age: 90d}
                """),
            yaml("kaiku.bus.settings.services.access.prices.callers: [a]"))
        .withPropertyValues("peer=" + PEER)
        .run(
            context -> {
              EventBus bus = context.getBean(EventBus.class);
              assertThat(
                      bus.peer()
                          .runtime()
                          .services()
                          .settings()
                          .access()
                          .get("prices")
                          .get("callers"))
                  .containsExactly("a");
              assertThat(bus.durableTopics()).containsExactly("shop/orders");
              assertThat(bus.peer().settings()).containsEntry("kaiku.node.name", "\"till\"");
            });
  }

  @Test
  void aTopicCanHaveAnyNameAndAnEmptyListAllowsNoPeer(@TempDir Path directory) {
    application(
            yaml(
                """
                kaiku.bus.durable.keep: Shop/Refunds
                kaiku.bus.settings:
                  services.access.Stock.callers: []
                  streams.topics: {}
                  durable.topics:
                    "[shop.orders]": {max-age: 90d}
                    注文: {max-age: 90d}
                """),
            variables("KAIKU_BUS_SETTINGS_DURABLE_TOPICS_SHOP_REFUNDS_MAX_AGE=90d"))
        .withPropertyValues("kaiku.bus.durable.directory=" + directory)
        .run(
            context -> {
              EventBus bus = context.getBean(EventBus.class);
              assertThat(bus.durableTopics())
                  .containsExactlyInAnyOrder("shop.orders", "注文", "Shop/Refunds");
              var unused = bus.rpc().service(Stock.class).serve(() -> 7);
              assertThatThrownBy(bus.rpc().client(Stock.class)::available)
                  .hasMessageContaining("PERMISSION_DENIED");
            });
  }

  @Test
  void aNameThatAnEnvironmentVariableHasAlteredCannotBeUsed() {
    application(
            variables(
                "KAIKU_BUS_SETTINGS_SERVICES_ACCESS_STOCK_CALLERS=" + PEER,
                "KAIKU_BUS_SETTINGS_SERVICES_GROUPS_NEWS_BILLING=" + PEER,
                "KAIKU_BUS_SETTINGS_STREAMS_TOPICS_SHOPORDERS_PUBLISHERS_0=" + PEER))
        .run(
            context -> {
              EventBus bus = context.getBean(EventBus.class);
              assertThatThrownBy(() -> bus.rpc().service(Stock.class).serve(() -> 7))
                  .hasMessageContainingAll("ACCESS_STOCK_CALLERS", "services.access[Stock]");
              assertThatThrownBy(() -> bus.topic("shop/orders", Codec.bytes()))
                  .hasMessageContaining("streams.topics[shop/orders]");
              assertThatThrownBy(
                      () ->
                          bus.topic("news", Codec.bytes())
                              .consumer()
                              .group("Billing")
                              .start(message -> {}))
                  .hasMessageContaining("groups.news[Billing]");
              assertThat(bus.topic("shoporders", Codec.bytes()).name()).isEqualTo("shoporders");
            });
  }
}
