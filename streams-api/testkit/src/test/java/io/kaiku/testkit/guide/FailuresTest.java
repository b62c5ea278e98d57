package io.kaiku.testkit.guide;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests consumers whose events fail or wait. The manual quotes this class. */
@ExtendWith(KaikuExtension.class)
class FailuresTest {
  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }

  private static void publish(DurableTopic<String> orders, String key, String... values) {
    for (String value : values) {
      orders.publish(value, Meta.key(key)).toCompletableFuture().join();
    }
  }

  @Test
  void aBlockedEventOfABatchIsSkippedAndLaterRetried(TestNetwork network, EventBus shop) {
    network.keep("orders");
    DurableTopic<String> orders = orders(shop);
    publish(orders, "alice", "bad", "tea");
    publish(orders, "bob", "coffee");
    var repaired = new AtomicBoolean();
    var billed = new Inbox<String>();
    var letters = new Inbox<DeadLetter>();
    orders.deadLetters("billing").start(letters);
    orders
        .consumer("billing")
        .retry(5, Duration.ofHours(1))
        .startBatch(
            10,
            batch -> {
              if (!repaired.get()
                  && batch.stream().anyMatch(order -> order.value().equals("bad"))) {
                throw new IOException("no such article");
              }
              batch.forEach(billed::on);
            });
    assertThat(billed.take().value()).isEqualTo("coffee");

    BlockedEvent blocked = network.awaitBlocked(orders, "billing", "alice");
    assertThat(blocked.error()).contains("no such article");
    orders.skip("billing", blocked.id()).toCompletableFuture().join();
    assertThat(billed.take().value()).isEqualTo("tea");
    network.awaitCaughtUp(orders, "billing");

    repaired.set(true);
    List<Message<DeadLetter>> skipped = List.of(letters.take());
    orders.retryDeadLetters(skipped).toCompletableFuture().join();
    network.awaitCaughtUp(orders, "billing");

    assertThat(orders.deadLetterStates(skipped).toCompletableFuture().join())
        .containsExactly(DeadLetter.State.RESOLVED);
    assertThat(billed.size()).isOne();
    assertThatThrownBy(billed::takeAcknowledgeable).hasMessageContaining("startAcknowledging");
  }

  @Test
  void anUnacknowledgedMessageCountsAsLag(TestNetwork network) {
    DurableTopic<String> orders = orders(network.bus(network.keep("orders")));
    publish(orders, "", "tea", "coffee", "milk");

    var inbox = new Inbox<String>();
    orders.consumer("shipping").startAcknowledging(inbox::on);
    AcknowledgeableMessage<String> first = inbox.takeAcknowledgeable();
    inbox.takeAcknowledgeable().acknowledge();
    inbox.takeAcknowledgeable().acknowledge();
    network.awaitSubscription(orders, "shipping", status -> status.lag() == 1);

    assertThat(first.acknowledge()).isTrue();
    network.awaitCaughtUp(orders, "shipping");
  }

  /** Each takeover waits for the lease of the killed consumer. */
  @Test
  @Tag("long")
  void anEventThatCrashesItsConsumerBecomesADeadLetter(TestNetwork network, EventBus shop)
      throws InterruptedException {
    network.keep("orders");
    publish(orders(shop), "alice", "poison", "tea");
    var letters = new Inbox<DeadLetter>();
    orders(shop).deadLetters("billing").start(letters);
    var crashes = new Semaphore(0);

    for (int crash = 1; crash <= 4; crash++) {
      orders(network.bus("billing"))
          .consumer("billing")
          .retry(1, Duration.ZERO)
          .start(
              order -> {
                network.kill("billing");
                crashes.release();
              });
      assertThat(crashes.tryAcquire(1, TimeUnit.MINUTES)).isTrue();
    }
    var billed = new Inbox<String>();
    orders(network.bus("billing")).consumer("billing").retry(1, Duration.ZERO).start(billed);

    assertThat(billed.take().value()).isEqualTo("tea");
    assertThat(letters.take().value().bytes().utf8()).isEqualTo("poison");
  }

  @Test
  @Tag("long")
  void aKilledConsumerLeavesItsMessageAndItsAttemptsToTheNext(TestNetwork network, EventBus shop) {
    network.keep(3, "orders");
    publish(orders(shop), "alice", "tea");
    var inbox = new Inbox<String>();
    orders(network.bus("first")).consumer("shipping").startAcknowledging(inbox::on);
    inbox.takeAcknowledgeable().retryAfter(Duration.ZERO, "no van");
    AcknowledgeableMessage<String> held = inbox.takeAcknowledgeable();
    network.awaitBlocked(orders(shop), "shipping", "alice");

    network.kill("first");

    assertThat(held.acknowledge()).isFalse();
    orders(shop).consumer("shipping").timeout(Duration.ofHours(1)).startAcknowledging(inbox::on);
    assertThatThrownBy(() -> network.awaitCaughtUp(orders(shop), "shipping"))
        .hasMessageContainingAll("unacknowledged 1", "key alice", "no van");
    AcknowledgeableMessage<String> repeated = inbox.takeAcknowledgeable();
    assertThat(repeated.attempt()).isEqualTo(2);
    assertThat(repeated.acknowledge()).isTrue();
  }
}
