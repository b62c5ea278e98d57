package io.kaiku.spring.guide;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.spring.KaikuAutoConfiguration;
import io.kaiku.spring.KaikuDurableListener;
import io.kaiku.spring.KaikuTemplate;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Tests a batch listener and explicit acknowledgement. The manual quotes this class. */
@ExtendWith(KaikuExtension.class)
class ListenersTest {
  record Order(String article) {}

  static class Fulfilment {
    final List<Order> index = new CopyOnWriteArrayList<>();
    final Carrier carrier = new Carrier();

    @KaikuDurableListener(topic = "orders", subscription = "search", maxBatch = 500)
    void index(List<Order> orders) {
      index.addAll(orders);
    }

    @KaikuDurableListener(topic = "orders", subscription = "shipping", maxUnacknowledged = 1_000)
    void ship(AcknowledgeableMessage<Order> order) {
      carrier
          .book(order.value())
          .whenComplete(
              (label, failure) -> {
                if (failure == null) {
                  order.acknowledge();
                } else {
                  order.retryAfter(Duration.ofMinutes(5), failure.toString());
                }
              });
    }
  }

  static class Carrier {
    volatile boolean takesPianos;

    CompletionStage<String> book(Order order) {
      return order.article.equals("piano") && !takesPianos
          ? CompletableFuture.failedStage(new IOException("too heavy"))
          : CompletableFuture.supplyAsync(() -> "a label for " + order.article);
    }
  }

  @Test
  void anOrderIsSkippedAndRetriedOnlyForItsOwnListener(TestNetwork network) {
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(KaikuAutoConfiguration.class))
        .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"))
        .withBean(EventBus.class, () -> network.bus(network.keep("orders")))
        .withBean(Fulfilment.class)
        .run(
            context ->
                skipAndRetry(
                    network,
                    context.getBean(KaikuTemplate.class),
                    context.getBean(Fulfilment.class)));
  }

  private static void skipAndRetry(
      TestNetwork network, KaikuTemplate kaiku, Fulfilment fulfilment) {
    List<Order> placed = List.of(new Order("piano"), new Order("tea"));
    for (Order order : placed) {
      kaiku.publishDurably("orders", order, Meta.key("alice")).toCompletableFuture().join();
    }

    DurableTopic<Order> orders = kaiku.durableTopic("orders", Order.class);
    BlockedEvent blocked = network.awaitBlocked(orders, "shipping", "alice");
    orders.skip("shipping", blocked.id()).toCompletableFuture().join();
    network.awaitCaughtUp(orders, "shipping");
    fulfilment.carrier.takesPianos = true;

    List<Message<DeadLetter>> letters = new ArrayList<>();
    orders
        .deadLetters()
        .replay(Start.beginning())
        .forEach(letters::add)
        .toCompletableFuture()
        .join();
    orders.retryDeadLetters(letters).toCompletableFuture().join();

    network.awaitCaughtUp(orders, "shipping");
    network.awaitCaughtUp(orders, "search");
    assertThat(blocked.error()).contains("too heavy");
    assertThat(orders.deadLetterStates(letters).toCompletableFuture().join())
        .containsExactly(DeadLetter.State.RESOLVED);
    assertThat(fulfilment.index).isEqualTo(placed);
  }
}
