package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.TestNetwork;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.SpringProperties;

class TopicDeclarationsTest {
  private static final TopicDefinition ORDERS = TopicDefinition.of("orders");

  private final DurableException refusal =
      new DurableException.Refused("it is no manager", "make it one", true);

  @Configuration
  static class Topics {
    @Bean
    TopicDefinition orders() {
      return TopicDefinition.of("orders").withMaxAge(Duration.ofDays(30));
    }
  }

  static class Billing {
    final Inbox<String> billed = new Inbox<>();

    @KaikuDurableListener(topic = "orders", subscription = "billing")
    void bill(Message<String> order) {
      billed.on(order);
    }
  }

  @Test
  void theTopicsOfBeansAndPropertiesExistWhenTheApplicationHasStarted(@TempDir Path store) {
    Sources.application()
        .withPropertyValues(
            "kaiku.bus.durable.keep-ordered=audit",
            "kaiku.bus.settings.durable.catalogue.enabled=on",
            "kaiku.bus.durable.declare=orders,refunds",
            "kaiku.bus.durable.directory=" + store)
        .withUserConfiguration(Topics.class)
        .withBean(Billing.class)
        .run(
            context -> {
              assertThat(Wait.value(context.getBean(EventBus.class).catalogue().list()))
                  .map(topic -> topic.name() + " " + topic.maxAge().toDays())
                  .containsExactly("audit 7", "orders 30", "refunds 7");
              Wait.value(context.getBean(KaikuTemplate.class).publishDurably("orders", "tea"));
              assertThat(context.getBean(Billing.class).billed.take().offset()).isOne();
            });
  }

  @Test
  void aRestartKeepsWhatAnOperatorHasChanged(@TempDir Path store) {
    Sources.application()
        .withPropertyValues(
            "kaiku.bus.settings.durable.catalogue.enabled=on",
            "kaiku.bus.durable.directory=" + store)
        .withUserConfiguration(Topics.class)
        .run(
            context -> {
              var catalogue = context.getBean(EventBus.class).catalogue();
              TopicDefinition changed =
                  Wait.value(
                      catalogue.change(
                          "orders",
                          topic -> topic.withMaxAge(Duration.ofDays(90)).withMaxBytes(1 << 30)));

              context.getBean(TopicDeclarations.class).stop();
              context.getBean(TopicDeclarations.class).start();

              assertThat(Wait.value(catalogue.find("orders"))).contains(changed);
            });
  }

  @Configuration
  static class Views {
    @Bean
    TableView<Price> prices(KaikuTemplate kaiku) {
      return kaiku.view(TopicDefinition.table("prices"), Price.class);
    }
  }

  @Test
  void aTrainingRunWaitsForNoView() {
    Sources.application()
        .run(
            context -> {
              SpringProperties.setProperty("spring.context.exit", "onRefresh");
              try {
                assertThat(new Views().prices(context.getBean(KaikuTemplate.class)).problem())
                    .hasValueSatisfying(problem -> assertThat(problem).contains("closed view"));
              } finally {
                SpringProperties.setProperty("spring.context.exit", null);
              }
            });
  }

  @Test
  void theViewOfABeanIsLoadedWhenTheApplicationHasStarted(@TempDir Path store) {
    var application =
        Sources.application()
            .withPropertyValues(
                "kaiku.bus.settings.durable.catalogue.enabled=on",
                "kaiku.bus.durable.directory=" + store)
            .withUserConfiguration(Views.class);

    application.run(
        context ->
            Wait.value(
                context
                    .getBean(KaikuTemplate.class)
                    .table("prices", Price.class)
                    .put("tea", new Price(450))));

    application.run(
        context ->
            assertThat(context.getBean(TableView.class).get("tea")).isEqualTo(new Price(450)));
  }

  static class Index {
    final Inbox<String> indexed = new Inbox<>();

    @KaikuDurableListener(topic = "orders", subscription = "index", origins = "${index.origins}")
    void index(Message<String> order) {
      indexed.on(order);
    }
  }

  @Test
  void aListenerStatesItsOriginsInATopicThatIsDeclaredWithSites(@TempDir Path store) {
    Sources.application()
        .withPropertyValues(
            "kaiku.bus.data-centre=eu",
            "kaiku.bus.settings.durable.catalogue.enabled=on",
            "kaiku.bus.durable.declare=orders",
            "kaiku.bus.durable.sites=eu",
            "kaiku.bus.durable.directory=" + store,
            "index.origins=all")
        .withBean(Index.class)
        .run(
            context -> {
              var orders = context.getBean(EventBus.class).topic("orders", Codec.utf8()).durable();
              Wait.value(orders.publish("tea"));

              assertThat(context.getBean(Index.class).indexed.take().site()).isEqualTo("eu");
              assertThat(Wait.value(orders.status()).subscriptions())
                  .singleElement()
                  .satisfies(index -> assertThat(index.origins()).contains(Origins.allSites()));
            });
  }

  @Test
  void sitesNeedADeclaredTopic() {
    var properties = new KaikuProperties.Durable();
    properties.setSites(List.of("eu", "us"));

    assertThatThrownBy(() -> TopicDeclarations.definitionsIn(properties))
        .hasMessageContaining("list the topics in kaiku.bus.durable.declare");
  }

  record Price(int cents) {}

  static class Prices {
    final Inbox<Price> changes = new Inbox<>();

    @KaikuDurableListener(topic = "prices", subscription = "cache")
    void update(Message<Price> change) {
      changes.on(change);
    }
  }

  @Test
  void aListenerOfMessagesReceivesATombstone(@TempDir Path store) {
    Sources.application()
        .withPropertyValues(
            "kaiku.bus.durable.keep-ordered=prices", "kaiku.bus.durable.directory=" + store)
        .withBean(Prices.class)
        .run(
            context -> {
              var prices = context.getBean(EventBus.class).topic("prices", Codec.bytes()).durable();
              Wait.value(prices.publishTombstone(Meta.key("tea")));

              assertThat(context.getBean(Prices.class).changes.take().isTombstone()).isTrue();
            });
  }

  @Test
  void aRefusalAndContradictoryBeansFailTheStart() {
    var refused =
        new TopicDeclarations(
            List.of(ORDERS, ORDERS), List.of(), topic -> CompletableFuture.failedFuture(refusal));

    assertThatThrownBy(refused::start)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessage(refusal.getMessage());
    assertThatThrownBy(
            () ->
                new TopicDeclarations(
                    List.of(ORDERS, ORDERS.withCopies(2)),
                    List.of(),
                    CompletableFuture::completedFuture))
        .hasMessageContaining("two beans define the topic orders");
  }

  @Test
  void aRefusalAfterAnOutageIsReported() {
    var repeated = new CompletableFuture<Boolean>();
    var results =
        List.of(
                CompletableFuture.failedFuture(new DurableException("no keeper responds", "wait")),
                repeated)
            .iterator();
    var declarations = new TopicDeclarations(List.of(ORDERS), List.of(), topic -> results.next());

    declarations.start();
    assertThat(declarations.hasRefusal()).isFalse();
    assertThat(declarations.problems()).containsOnlyKeys("orders");
    repeated.completeExceptionally(refusal);

    assertThat(declarations.hasRefusal()).isTrue();
    declarations.stop();
  }

  @Test
  @Tag("long")
  void theKeeperMayStartAfterTheApplication() {
    try (var network = new TestNetwork()) {
      Sources.application()
          .withBean(EventBus.class, () -> network.bus("billing"))
          .withBean(TopicDefinition.class, () -> ORDERS)
          .withBean(Billing.class)
          .run(
              context -> {
                assertThat(context.getBean(HealthIndicator.class).health().getDetails())
                    .containsKey("undeclaredTopics");

                EventBus keeper = network.bus(network.keepOrdered());
                DurableTopic<String> orders = keeper.topic("orders", Codec.utf8()).durable();
                network.awaitCaughtUp(orders, "billing");
                Wait.value(orders.publish("tea"));

                assertThat(context.getBean(Billing.class).billed.take().value()).isEqualTo("tea");
              });
    }
  }
}
