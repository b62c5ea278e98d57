package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Explicit acknowledgement, and the clearing of blocked events, against a lone keeper. */
class AcknowledgementTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final Duration HOUR = Duration.ofHours(1);

  @TempDir private static Path directory;
  private static EventBus keeper;
  private static DurableTopic<Integer> orders;

  @BeforeAll
  static void publish() {
    keeper = BUSES.start("eu", Orders.keptIn(directory));
    Orders.publish(keeper, 1, 30);
    orders = Orders.of(keeper);
  }

  private static LogStatus.Subscription awaitStatus(
      String name, Predicate<LogStatus.Subscription> condition) {
    List<LogStatus.Subscription> found = new ArrayList<>();
    Wait.until(
        "the status of " + name,
        () ->
            found.addAll(
                Wait.value(orders.status()).subscriptions().stream()
                    .filter(one -> one.name().equals(name))
                    .filter(condition)
                    .toList()));
    return found.getFirst();
  }

  private static List<Message<DeadLetter>> lettersOf(String subscription) {
    List<Message<DeadLetter>> letters = new ArrayList<>();
    Wait.value(
        orders.deadLetters().replay(Start.beginning()).subject(subscription).forEach(letters::add));
    return letters;
  }

  @Test
  void aKeyWaitsUntilItsMessageIsSettled() throws InterruptedException {
    var received = new LinkedBlockingQueue<AcknowledgeableMessage<Integer>>();
    DurableConsumer consumer =
        orders
            .consumer("manual")
            .timeout(HOUR)
            .retry(5, Duration.ZERO)
            .startAcknowledging(received::add);
    Wait.until("each key has a message", () -> received.size() == 10);
    List<AcknowledgeableMessage<Integer>> open = new ArrayList<>();
    received.drainTo(open);
    List<Predicate<AcknowledgeableMessage<Integer>>> actions =
        List.of(
            AcknowledgeableMessage::acknowledge,
            message -> message.retry("busy"),
            AcknowledgeableMessage::release,
            message -> message.giveUp("invalid"),
            message -> message.extendDeadline(Duration.ofMillis(1)));

    for (int i = 0; i < actions.size(); i++) {
      assertThat(open.get(i)).matches(actions.get(i));
      open.add(received.take());
      assertThat(open.get(i).acknowledge()).as("a second result").isFalse();
    }

    assertThat(open.subList(10, 15))
        .extracting(message -> message.value() + "/" + message.attempt())
        .containsExactly("11/1", "2/2", "3/1", "14/1", "5/2");
    assertThat(lettersOf("manual"))
        .extracting(letter -> letter.value().reason())
        .containsExactly("invalid");
    var stopped = consumer.stop();
    open.forEach(AcknowledgeableMessage::release);
    Wait.value(stopped);
    assertThat(awaitStatus("manual", any -> true).lag()).isEqualTo(28);
  }

  @Test
  void aSourceTakesOnlyWhatIsPulledAndAcceptsAcknowledgementsAfterItsEnd() {
    // Unsettled messages are released after a part of this timeout.
    EventBus service = BUSES.start("eu", "streams.shutdown-timeout = 4m", keeper);
    var taken =
        Wait.value(
            Orders.of(service)
                .consumer("stream")
                .source()
                .take(4)
                .runWith(Sink.seq(), BUSES.system()));

    assertThat(taken).allMatch(AcknowledgeableMessage::acknowledge);
    assertThat(awaitStatus("stream", status -> status.lag() == 26).blocked()).isEmpty();
  }

  @Test
  @Tag("long")
  void anEventThatFailsEachRestartOfAStreamBecomesADeadLetter() {
    var stream =
        orders
            .consumer("restarted")
            .retry(1, Duration.ZERO)
            .source()
            .map(message -> 1 / (message.value() - 8) < 2 && message.acknowledge());
    // Two failures lead to its trial, the third might be an outage, and two more count.
    for (int restarts = 0; restarts < 5; restarts++) {
      assertThat(Orders.failureOf(stream.run(BUSES.system())))
          .isInstanceOf(ArithmeticException.class);
    }
    var unused = stream.run(BUSES.system());

    awaitStatus("restarted", status -> status.lag() == 0);
    assertThat(lettersOf("restarted"))
        .extracting(letter -> letter.value().bytes().utf8())
        .containsExactly("8");
  }

  @Test
  void aBlockedEventIsShownSkippedAndRetried() {
    var isFixed = new AtomicBoolean();
    List<Integer> handled = new CopyOnWriteArrayList<>();
    orders
        .consumer("billing")
        .retry(100, HOUR)
        .start(
            message -> {
              if (message.value() == 8 && !isFixed.get()) {
                throw new IOException("declined");
              }
              handled.add(message.value());
            });
    LogStatus.Subscription status = awaitStatus("billing", one -> one.lag() == 3);
    BlockedEvent blocked = status.blocked().getFirst();
    assertThat(blocked)
        .hasToString(blocked.id() + " (key k8, 1 attempts: java.io.IOException: declined)");
    assertThat(blocked.consumer()).contains(status.members().getFirst().id());

    assertThat(Wait.value(orders.skip("billing", blocked.id()))).isTrue();
    awaitStatus("billing", one -> one.lag() == 0);
    assertThat(Wait.value(orders.skip("billing", blocked.id()))).isFalse();
    assertThat(Orders.failureOf(orders.skip("unknown", blocked.id())))
        .isInstanceOf(DurableException.NoSubscription.class);
    assertThatThrownBy(() -> orders.skip("billing", "8/8"))
        .hasMessageContaining("PUBLISHER/EPOCH/SEQUENCE");

    List<Message<DeadLetter>> letters = lettersOf("billing");
    assertThat(Wait.value(orders.deadLetterStates(letters))).containsExactly(DeadLetter.State.OPEN);
    isFixed.set(true);
    assertThat(Wait.value(orders.retryDeadLetters(letters)))
        .containsAnyOf(DeadLetter.State.RETRYING, DeadLetter.State.RESOLVED);
    awaitStatus("billing", one -> one.pendingRetries() == 0);
    assertThat(Wait.value(orders.retryDeadLetters(letters)))
        .containsExactly(DeadLetter.State.RESOLVED);
    assertThat(handled).hasSize(30).doesNotHaveDuplicates().endsWith(18, 28, 8);
  }
}
