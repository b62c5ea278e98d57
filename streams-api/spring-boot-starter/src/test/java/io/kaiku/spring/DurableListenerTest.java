package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Keys;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;

@ExtendWith(KaikuExtension.class)
class DurableListenerTest {
  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(KaikuAutoConfiguration.class))
          .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"));

  static class Audit {
    final Inbox<String> audited = new Inbox<>();
    final CompletableFuture<Void> mayReturn = new CompletableFuture<>();

    @KaikuDurableListener(
        topic = "orders",
        subscription = "audit",
        start = "${audit.start:beginning}",
        subjects = "eu.*")
    void audit(Message<String> order) {
      audited.on(order);
      if (order.value().equals("slow")) {
        mayReturn.join();
      }
    }
  }

  static class Billing {
    final List<String> calls = new CopyOnWriteArrayList<>();
    final Inbox<DeadLetter> dead = new Inbox<>();

    @KaikuDurableListener(
        topic = "orders",
        subscription = "billing",
        attempts = 2,
        backoff = "0",
        timeout = "${billing.timeout:30s}")
    void bill(Message<String> order) throws IOException, InterruptedException {
      calls.add(order.value() + order.attempt());
      if (order.value().equals("stuck")) {
        new CountDownLatch(1).await();
      } else if (order.value().equals("bad") || order.attempt() == 1) {
        throw new IOException("the bank is closed");
      }
    }

    @KaikuDeadLetterListener(topic = "orders", subscription = "billing")
    void report(Message<DeadLetter> letter) {
      if (letter.attempt() == 1) {
        throw new IllegalStateException("the mail server is down");
      }
      dead.on(letter);
    }
  }

  @Test
  void aFailureIsRetriedAndObservedAndThenBecomesADeadLetter(TestNetwork network, EventBus bus) {
    network.keep("orders");
    var meters = new SimpleMeterRegistry();
    var observations = ObservationRegistry.create();
    observations.observationConfig().observationHandler(new DefaultMeterObservationHandler(meters));
    runner
        .withBean(EventBus.class, () -> bus)
        .withBean(ObservationRegistry.class, () -> observations)
        .withBean(Billing.class)
        .run(
            context -> {
              KaikuTemplate template = context.getBean(KaikuTemplate.class);
              for (String order : List.of("good", "bad")) {
                Wait.value(template.publishDurably("orders", order, Meta.key("42")));
              }

              Billing billing = context.getBean(Billing.class);
              DeadLetter letter = billing.dead.take().value();
              assertThat(letter.bytes().utf8()).isEqualTo("bad");
              assertThat(letter.reason()).isEqualTo("java.io.IOException: the bank is closed");
              assertThat(billing.calls).containsExactly("good1", "good2", "bad1", "bad2");
              assertThat(meters.get("kaiku.publish").timer().count()).isEqualTo(2);
              assertThat(meters.get("kaiku.process").tag("error", "IOException").timer().count())
                  .isEqualTo(3);
            });
  }

  @Test
  void aListenerIsInterruptedAfterItsTimeout(TestNetwork network, EventBus bus) {
    network.keep("orders");
    publish(bus, "stuck");
    runner
        .withBean(EventBus.class, () -> bus)
        .withBean(Billing.class)
        .withPropertyValues("billing.timeout=20ms")
        .run(
            context ->
                assertThat(context.getBean(Billing.class).dead.take().value().reason())
                    .contains("more than 20 ms"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aStopWaitsForTheListenerAndCommits(boolean closes, TestNetwork network, EventBus shop) {
    network.keep("orders");
    publish(shop, "slow");
    network.start("audit", builder -> builder.config("streams.shutdown-timeout = 2m"));
    ApplicationContextRunner audit =
        runner.withBean(EventBus.class, () -> network.bus("audit")).withBean(Audit.class);
    audit.run(
        context -> {
          Audit listener = context.getBean(Audit.class);
          listener.audited.take();
          var stopped = new FutureTask<Void>(closes ? context::close : context::stop, null);
          Thread stopping = Thread.ofPlatform().start(stopped);
          Wait.until(
              "the stop waits or has ended",
              () -> stopping.getState() == Thread.State.WAITING || stopped.isDone());
          publish(shop, "tea");
          assertThat(stopped).isNotDone();
          listener.mayReturn.complete(null);
          stopped.get();
        });
    publish(shop, "last");

    audit.run(
        context ->
            assertThat(context.getBean(Audit.class).audited.take().value()).isIn("tea", "last"));
  }

  @Test
  void aSubscriptionHasItsStartAndSubjectsAndShowsInTheHealth(TestNetwork network, EventBus shop) {
    String keeper = network.keep("orders");
    publish(shop, "old");
    network.stop(keeper);
    runner
        .withBean(EventBus.class, () -> network.bus("audit"))
        .withBean(Audit.class)
        .withPropertyValues("audit.start=now")
        .run(
            context -> {
              awaitHealth(context, "OUT_OF_SERVICE", DurableConsumers.State.STARTING);
              network.restart(keeper);
              awaitHealth(context, "UP", DurableConsumers.State.RUNNING);

              Wait.value(orders(shop).publish("foreign", Meta.none().subject("us.placed")));
              publish(shop, "new");
              assertThat(context.getBean(Audit.class).audited.take().value()).isEqualTo("new");

              Wait.value(orders(shop).deleteSubscription("audit"));
              awaitHealth(context, "DOWN", DurableConsumers.State.ENDED);
            });
  }

  @Test
  void thePropertiesMakeAServiceAKeeper(@TempDir Path directory) {
    PeerId id = Keys.plain(directory.resolve("key")).loadOrCreate().peerId();
    runner
        .withPropertyValues(
            "kaiku.bus.listen=/memory/0",
            "kaiku.bus.key-file=" + directory.resolve("key"),
            "kaiku.bus.durable.keep=orders,invoices",
            "kaiku.bus.durable.directory=" + directory.resolve("my #1 store"),
            "kaiku.bus.durable.keepers.eu-west=" + id,
            "kaiku.bus.data-centre=eu-west",
            "kaiku.bus.settings.durable.topic.max-age=30d")
        .run(
            context -> {
              KaikuTemplate template = context.getBean(KaikuTemplate.class);
              Wait.value(template.publishDurably("orders", "tea"));

              LogStatus status = Wait.value(orders(context.getBean(EventBus.class)).status());
              assertThat(status.maxAge()).hasDays(30);
              assertThat(status.keepers().getFirst().dataCentre()).isEqualTo("eu-west");
              assertThat(status.keepers().getFirst().events()).isOne();
              assertThat(directory.resolve("my #1 store")).isNotEmptyDirectory();
            });
  }

  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }

  private static void publish(EventBus bus, String order) {
    Wait.value(orders(bus).publish(order, Meta.key("42").subject("eu.placed")));
  }

  private static void awaitHealth(
      ApplicationContext context, String status, DurableConsumers.State state) {
    HealthIndicator indicator = context.getBean(HealthIndicator.class);
    Wait.untilAsserted(
        () -> assertThat(indicator.health().getStatus().getCode()).isEqualTo(status));
    assertThat(indicator.health().getDetails())
        .containsEntry("subscriptions", Map.of("orders/audit", state));
  }
}
