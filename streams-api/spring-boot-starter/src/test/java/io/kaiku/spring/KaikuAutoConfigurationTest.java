package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.trust.NetworkDirectory;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

@ExtendWith(KaikuExtension.class)
class KaikuAutoConfigurationTest {
  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(KaikuAutoConfiguration.class))
          .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"));

  sealed interface OrderEvent {}

  record Placed(String id) implements OrderEvent {}

  record Cancelled(String id) implements OrderEvent {}

  abstract static class Echo<T> {
    @KaikuResponder("echo")
    T first(List<T> values) {
      return values.getFirst();
    }
  }

  static class Shipping extends Echo<Placed> {
    final Inbox<Placed> shipped = new Inbox<>();

    @KaikuListener(topic = "orders")
    void ship(Message<Placed> message) {
      shipped.on(message);
    }

    @KaikuResponder("cancel")
    Cancelled cancel(Placed order) {
      return new Cancelled(order.id());
    }
  }

  interface Stock {
    int available(String sku);
  }

  @KaikuService(serves = Stock.class)
  static class Billing implements Stock {
    final Inbox<OrderEvent> billed = new Inbox<>();

    @KaikuListener(topic = "${shop.topic:orders}", group = "billing", subjects = "eu.*")
    void bill(Message<OrderEvent> message) {
      billed.on(message);
    }

    @KaikuResponder("prices")
    List<Integer> prices(Request<Placed> request) {
      if (request.value().id().isEmpty()) {
        throw new CallException(CallException.Code.NOT_FOUND, "no such order");
      }
      return List.of(request.header("traceparent").orElse("").length());
    }

    @Override
    public int available(String sku) {
      return 7;
    }
  }

  @Test
  void handlersAndTheTemplateWorkAndCarryTheTraceContext(EventBus billing, EventBus shop) {
    var meters = new SimpleMeterRegistry();
    var observations = ObservationRegistry.create();
    List<String> parents = new CopyOnWriteArrayList<>();
    observations
        .observationConfig()
        .observationHandler(new DefaultMeterObservationHandler(meters))
        .observationHandler(propagating(parents));

    runner
        .withBean(EventBus.class, () -> billing)
        .withBean(ObservationRegistry.class, () -> observations)
        .withBean(Billing.class)
        .run(
            context -> {
              KaikuTemplate template = context.getBean(KaikuTemplate.class);
              Wait.value(
                  template.publish(
                      "orders", new Placed("filtered"), Meta.none().subject("us.placed")));
              Wait.value(
                  template.publish("orders", new Placed("42"), Meta.none().subject("eu.placed")));

              assertThat(context.getBean(Billing.class).billed.take().value())
                  .isEqualTo(new Placed("42"));
              assertThat(Wait.value(template.request("prices", new Placed("42"), int[].class)))
                  .containsExactly("parent".length());
              assertThat(
                      Wait.<Throwable>value(
                          template
                              .request("prices", new Placed(""), int[].class)
                              .handle((prices, failure) -> failure)))
                  .hasMessageContaining("NOT_FOUND");
              assertThat(template.client(Stock.class).available("a")).isEqualTo(7);
              assertThat(parents).containsExactly("parent", "parent", "parent", "parent");
              assertThat(shop.rpc().client(Stock.class).available("a")).isEqualTo(7);
              assertThat(meters.get("kaiku.respond").tag("error", "CallException").timer().count())
                  .isOne();

              context.stop();
              context.start();
              assertThat(context.getBean(EventBus.class).rpc().client(Stock.class).available("a"))
                  .isEqualTo(7);
            });

    assertThat(billing.peer().stopped()).isDone();
  }

  /** Returns a handler that writes and reads a header as a tracer does. */
  @SuppressWarnings("unchecked")
  private static ObservationHandler<Observation.Context> propagating(List<String> parents) {
    return new ObservationHandler<>() {
      @Override
      public void onStart(Observation.Context context) {
        if (context instanceof SenderContext<?> sender) {
          ((SenderContext<Object>) sender)
              .getSetter()
              .set(sender.getCarrier(), "traceparent", "parent");
        } else if (context instanceof ReceiverContext<?> receiver) {
          parents.add(
              ((ReceiverContext<Object>) receiver)
                  .getGetter()
                  .get(receiver.getCarrier(), "traceparent"));
        }
      }

      @Override
      public boolean supportsContext(Observation.Context context) {
        return true;
      }
    };
  }

  @Test
  void aTicketFileNamesTheService(@TempDir Path home) throws IOException {
    String ticket = NetworkDirectory.findOrCreate(home, "shop").issue("billing", List.of());

    runner
        .withPropertyValues(
            "kaiku.bus.listen=/memory/0",
            "kaiku.bus.ticket-file=" + Files.writeString(home.resolve("ticket"), ticket))
        .run(
            context -> {
              Peer peer = context.getBean(EventBus.class).peer();
              assertThat(peer.service(peer.id())).isEqualTo("billing");
            });
  }

  @Test
  void aRestrictionThatAnOwnBusWouldIgnoreFailsTheStart() {
    runner
        .withBean(EventBus.class, () -> EventBus.builder().listen("127.0.0.1:0").startBlocking())
        .withPropertyValues("kaiku.bus.members-file=members")
        .run(
            context -> assertThat(context).getFailure().hasMessageContaining("EventBusCustomizer"));
  }

  @Test
  void thePropertiesConfigureABusThatIsReadyOnceItHasJoined(EventBus seed) {
    runner
        .withPropertyValues(
            "kaiku.bus.listen=/memory/0",
            "kaiku.bus.seeds=/memory/999999",
            "kaiku.bus.data-centre=eu",
            "kaiku.bus.settings.node.access=open",
            "kaiku.bus.settings.services.timeout=3s")
        .run(
            context -> {
              Peer peer = context.getBean(EventBus.class).peer();
              HealthIndicator health = context.getBean(HealthIndicator.class);
              var meters = new SimpleMeterRegistry();
              context.getBean(MeterBinder.class).bindTo(meters);
              assertThat(peer.dataCentre(peer.id())).isEqualTo("eu");
              assertThat(peer.settings()).containsEntry("kaiku.services.timeout", "\"3s\"");
              assertThat(health.health().getStatus().getCode()).isEqualTo("OUT_OF_SERVICE");

              Wait.value(peer.connect(seed.peer().addresses().getFirst()));
              Wait.until("the bus is up", () -> health.health().getStatus().getCode().equals("UP"));
              assertThat(meters.get("kaiku.peers.connected").gauge().value()).isOne();
              peer.close();
              assertThat(health.health().getStatus().getCode()).isEqualTo("DOWN");
            });
  }

  @Test
  void aHandlerOfOneSubtypeReceivesOnlyThatSubtype(EventBus bus) {
    runner
        .withBean(EventBus.class, () -> bus)
        .withBean(Shipping.class)
        .run(
            context -> {
              KaikuTemplate template = context.getBean(KaikuTemplate.class);

              Wait.value(template.publish("orders", new Cancelled("1")));
              Wait.value(template.publish("orders", new Placed("2")));

              assertThat(context.getBean(Shipping.class).shipped.take().value())
                  .isEqualTo(new Placed("2"));
              assertThat(Wait.value(template.request("cancel", new Placed("2"), OrderEvent.class)))
                  .isEqualTo(new Cancelled("2"));
              assertThatThrownBy(
                      template
                              .request("cancel", new Cancelled("2"), OrderEvent.class)
                              .toCompletableFuture()
                          ::join)
                  .hasMessageContaining("takes only Placed");
              var echo =
                  bus.requests(
                      "echo", Codec.json(OrderEvent[].class), Codec.json(OrderEvent.class));
              assertThat(Wait.value(echo.request(new OrderEvent[] {new Placed("3")})))
                  .isEqualTo(new Placed("3"));
            });
  }

  @Test
  void theMetadataForIdesDescribesTheProperties() {
    String path = "META-INF/spring-configuration-metadata.json";

    assertThat(Jvm.locationOf(KaikuProperties.class).resolve(path))
        .content()
        .contains(
            "kaiku.bus.seeds",
            "One that can be reached is enough",
            "kaiku.bus.durable.keepers",
            "kaiku.bus.durable.keep-ordered",
            "kaiku.bus.durable.declare");
  }
}
