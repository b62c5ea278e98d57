package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Verdict;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Order and loss reporting of plain messages in a topic whose validator is controlled by the test.
 */
@ResourceLock(CapturedLog.LOCK)
class ValidatedTopicTest {
  private static final List<String> FITTING = List.of("a", "b", "c");

  private final Map<String, CompletableFuture<Verdict>> validations = new ConcurrentHashMap<>();
  private final List<String> handled = new CopyOnWriteArrayList<>();

  /** Sends no IHAVE: a second copy of a dropped event would time out the oldest validation. */
  private final EventBus publisher =
      EventBus.builder()
          .listen("127.0.0.1:0")
          .config("gossipsub { gossip { d-lazy = 0, factor = 0 }, topic.ordered = off }")
          .startBlocking();

  private final EventBus subscriber =
      EventBus.builder()
          .listen("127.0.0.1:0")
          .seeds(TestBuses.hostAndPort(publisher))
          .startBlocking();
  private final EventTopic<String> topic = publisher.topic("t", Codec.utf8());

  @BeforeEach
  void fillTheValidationQueue() {
    TopicRules rules =
        TopicRules.signed()
            .withSettings("max-pending = " + FITTING.size())
            .withValidator(
                message ->
                    validations.computeIfAbsent(
                        message.data().utf8(), event -> new CompletableFuture<>()));
    subscriber
        .topic("t", Codec.utf8(), rules)
        .consumer()
        .onMissed(count -> handled.add("missed " + count))
        .start(message -> handled.add(message.value()));
    Wait.value(topic.ready());
    FITTING.forEach(event -> Wait.value(topic.publish(event)));
    Wait.until("all validations have begun", () -> validations.size() == FITTING.size());
  }

  @AfterEach
  void stop() {
    subscriber.close();
    publisher.close();
  }

  private void acceptInReverseOrder() {
    KamonCounters counters = new KamonCounters(subscriber.peer().id());
    long results = 0;
    for (String event : FITTING.reversed()) {
      validations.get(event).complete(Verdict.ACCEPT);
      counters.awaitIncrements("in.do.CompleteValidation", ++results);
    }
  }

  @Test
  void deliversInArrivalOrderWhateverTheOrderOfResults() {
    acceptInReverseOrder();

    Wait.until("all events are handled", () -> handled.size() == FITTING.size());
    assertThat(handled).isEqualTo(FITTING);
  }

  @Test
  void reportsEventsThatOverflowTheValidationQueue() {
    KamonCounters counters = new KamonCounters(subscriber.peer().id());
    List.of("d", "e").forEach(event -> Wait.value(topic.publish(event)));
    counters.awaitIncrements("refused.queue_full", 2);

    acceptInReverseOrder();

    Wait.until("the gap is reported", () -> handled.size() == FITTING.size() + 1);
    assertThat(handled).containsExactly("a", "b", "c", "missed 2");
  }

  @Test
  void closeLogsEventsThatWereAcknowledgedButNotDelivered() {
    try (CapturedLog logged = new CapturedLog()) {
      subscriber.close();

      logged.awaitLine("3 received events of topic t", "closing");
    }
  }
}
