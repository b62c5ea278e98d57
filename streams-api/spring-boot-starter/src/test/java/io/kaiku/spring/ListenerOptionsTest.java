package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.BlockedEvent;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.TestNetwork;
import io.micrometer.common.KeyValue;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.ReceiverContext;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;

/** Tests the kinds and options of listeners in one application, with a topic for each test. */
class ListenerOptionsTest {
  private static final int CONCURRENCY = 100;
  private static final List<Observation.Context> observed = new CopyOnWriteArrayList<>();
  private static final Listeners listeners = new Listeners();
  private static TestNetwork network;
  private static AnnotationConfigApplicationContext context;
  private static KaikuTemplate kaiku;

  sealed interface Change {}

  record Placed(String id) implements Change {}

  record Cancelled(String id) implements Change {}

  static class Listeners {
    final List<List<String>> batches = new CopyOnWriteArrayList<>();
    final Inbox<DeadLetter> letters = new Inbox<>();
    final Inbox<Placed> unsettled = new Inbox<>();
    final Inbox<List<String>> lists = new Inbox<>();
    final Inbox<String> async = new Inbox<>();
    final Inbox<String> live = new Inbox<>();
    final CountDownLatch concurrent = new CountDownLatch(CONCURRENCY);

    @KaikuDurableListener(
        topic = "batches",
        subscription = "test",
        maxBatch = 4,
        giveUpOn = IOException.class)
    void takeBatch(List<Placed> batch) {
      batches.add(batch.stream().map(Placed::id).toList());
      if (batch.contains(new Placed("bad"))) {
        throw new UncheckedIOException(new IOException("invalid"));
      }
    }

    @KaikuDeadLetterListener(topic = "batches", subscription = "test")
    void takeLetter(AcknowledgeableMessage<DeadLetter> letter) {
      letters.on(letter);
    }

    @KaikuDurableListener(topic = "settled", subscription = "test", maxUnacknowledged = 1)
    void hold(AcknowledgeableMessage<Placed> message) {
      unsettled.on(message);
    }

    @KaikuDurableListener(topic = "concurrent", subscription = "test", concurrency = CONCURRENCY)
    void awaitOthers(String event) throws InterruptedException {
      concurrent.countDown();
      concurrent.await();
    }

    @KaikuDurableListener(topic = "stalled", subscription = "test")
    void fail(AcknowledgeableMessage<String> message) {
      message.retryAfter(Duration.ofHours(message.attempt() < 3 ? 0 : 1), "a secret error");
    }

    @Async
    @KaikuDurableListener(topic = "async", subscription = "test", concurrency = 2)
    void holdAsync(AcknowledgeableMessage<String> message) {
      async.on(message);
    }

    @KaikuListener(topic = "lists", maxBatch = 4)
    void takeLists(List<Message<List<String>>> batch) {
      batch.forEach(lists::on);
    }

    @KaikuListener(topic = "live", attempts = 2, backoff = "0", timeout = "20ms")
    void hang(Message<String> message) throws InterruptedException {
      live.on(message);
      new CountDownLatch(1).await();
    }
  }

  @BeforeAll
  static void start() {
    network = new TestNetwork();
    EventBus bus =
        network.bus(network.keep("batches", "settled", "concurrent", "stalled", "async"));
    // Events that are stored before the listener starts arrive together.
    DurableTopic<Change> batches = bus.topic("batches", Codec.json(Change.class)).durable();
    for (Change change :
        List.of(new Placed("a"), new Placed("b"), new Cancelled("c"), new Placed("bad"))) {
      Wait.value(batches.publish(change, Meta.key("k").header("trace", change.toString())));
    }
    var registry = ObservationRegistry.create();
    registry
        .observationConfig()
        .observationHandler(
            new ObservationHandler<>() {
              @Override
              public boolean supportsContext(Observation.Context any) {
                return true;
              }

              @Override
              public void onStop(Observation.Context stopped) {
                observed.add(stopped);
              }
            });
    context = new AnnotationConfigApplicationContext();
    context.setClassLoader(new FilteredClassLoader("org.springframework.boot.health"));
    context.registerBean(EventBus.class, () -> bus);
    context.registerBean(ObservationRegistry.class, () -> registry);
    context.registerBean(Listeners.class, () -> listeners);
    context.register(KaikuAutoConfiguration.class);
    context.refresh();
    kaiku = context.getBean(KaikuTemplate.class);
  }

  @AfterAll
  static void stop() {
    context.close();
    network.close();
  }

  @Test
  void aBatchHasOnlyItsSubtypeAndIsHalvedUntilOneEventFails() {
    AcknowledgeableMessage<DeadLetter> letter = listeners.letters.takeAcknowledgeable();

    assertThat(letter.acknowledge()).isTrue();
    assertThat(letter.value().attempts()).isOne();
    assertThat(listeners.batches)
        .containsExactly(
            List.of("a", "b", "bad"), List.of("a", "b"), List.of("bad"), List.of("bad"));
  }

  @Test
  void eachMessageOfABatchIsObservedInItsOwnTrace() {
    network.awaitCaughtUp(kaiku.durableTopic("batches", Change.class), "test");

    Observation.Context call = observed("kaiku.batch", "batches").getFirst();
    assertThat(call.getError()).isInstanceOf(UncheckedIOException.class);
    assertThat(tag(call, "messaging.batch.message_count")).isEqualTo("3");
    String id = "kaiku.batch.id";
    assertThat(observed("kaiku.process", "batches"))
        .filteredOn(each -> tag(each, id).equals(tag(call, id)))
        .allSatisfy(each -> assertThat(each.getError()).isSameAs(call.getError()))
        .map(each -> traceOf((ReceiverContext<?>) each))
        .containsExactly("Placed[id=a]", "Placed[id=b]", "Placed[id=bad]");
  }

  @Test
  void otherSubtypesAreAcknowledgedAndSettlementsAreObserved() {
    DurableTopic<Change> topic = kaiku.durableTopic("settled", Change.class);
    for (Change change : List.of(new Cancelled("a"), new Placed("b"), new Placed("c"))) {
      Wait.value(topic.publish(change));
    }
    AcknowledgeableMessage<Placed> first = listeners.unsettled.takeAcknowledgeable();
    network.awaitSubscription(topic, "test", status -> status.lag() == 2);
    assertThat(listeners.unsettled.size()).isZero();

    assertThatThrownBy(() -> first.extendDeadline(Duration.ZERO))
        .isInstanceOf(KaikuException.Misconfigured.class);
    assertThat(first.acknowledge()).isTrue();
    assertThat(first.retry("too late")).isFalse();
    AcknowledgeableMessage<Placed> second = listeners.unsettled.takeAcknowledgeable();
    assertThat(second.giveUp("invalid")).isTrue();

    assertThat(List.of(first, second).indexOf(second)).isOne();
    assertThat(observed("kaiku.settle", "settled"))
        .allSatisfy(
            each ->
                assertThat(
                        Objects.requireNonNull(each.getParentObservation())
                            .getContextView()
                            .getName())
                    .isEqualTo("kaiku.process"))
        .map(each -> tag(each, "messaging.operation.name") + " " + tag(each, "outcome"))
        .containsExactly("acknowledge applied", "retry ignored", "giveUp applied");
  }

  @Test
  void anAsyncListenerHoldsOnlyAsManyMessagesAsItsConcurrency() {
    DurableTopic<String> topic = kaiku.durableTopic("async", String.class);
    for (String key : List.of("a", "b", "c", "d")) {
      Wait.value(topic.publish(key, Meta.key(key)));
    }

    listeners.async.takeAcknowledgeable().acknowledge();
    var held =
        List.of(listeners.async.takeAcknowledgeable(), listeners.async.takeAcknowledgeable());
    network.awaitSubscription(topic, "test", status -> status.lag() == 3);

    assertThat(listeners.async.size()).isZero();
    held.forEach(AcknowledgeableMessage::acknowledge);
    assertThat(listeners.async.takeAcknowledgeable().acknowledge()).isTrue();
  }

  @Test
  void moreCallsRunAtOnceThanThereAreBuckets() throws InterruptedException {
    for (int i = 0; i < CONCURRENCY; i++) {
      var unused = kaiku.publishDurably("concurrent", "tea", Meta.key("k" + i));
    }

    assertThat(listeners.concurrent.await(20, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void aStalledSubscriptionIsADetailOfTheHealthUntilItsEventIsSkipped() {
    DurableTopic<String> topic = kaiku.durableTopic("stalled", String.class);
    Wait.value(topic.publish("tea", Meta.key("a secret key")));
    BlockedEvent blocked =
        network
            .awaitSubscription(topic, "test", LogStatus.Subscription::stalled)
            .blocked()
            .getFirst();
    DurableConsumers consumers = context.getBean(DurableConsumers.class);
    network.awaitSubscription(
        topic, "test", any -> !consumers.states().containsValue(DurableConsumers.State.STARTING));
    HealthIndicator indicator = context.getBean(HealthIndicator.class);
    var meters = new SimpleMeterRegistry();
    context.getBean(MeterBinder.class).bindTo(meters);
    var clock = new AtomicLong();
    var cache = new StalledSubscriptions(consumers, clock::get);

    network.awaitSubscription(
        topic,
        "test",
        any -> indicator.health().getDetails().containsKey("stalled") && !cache.get().isEmpty());

    assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
    assertThat(indicator.health().getDetails().get("stalled"))
        .asString()
        .contains("stalled/test={blockedEvents=1, lag=1")
        .doesNotContain("secret");
    assertThat(meters.get("kaiku.listeners.stalled").gauge().value()).isOne();

    Wait.value(topic.skip("test", blocked.id()));
    network.awaitCaughtUp(topic, "test");
    assertThat(cache.get()).containsOnlyKeys("stalled/test");
    network.awaitSubscription(
        topic,
        "test",
        any -> {
          clock.addAndGet(StalledSubscriptions.REFRESH_NANOS);
          return cache.get().isEmpty();
        });
  }

  @Test
  void aStatusThatCannotBeReadIsReportedWithItsCause() {
    DurableTopic<String> unreadable =
        network.bus("stopped").topic("stalled", Codec.utf8()).durable();
    network.stop("stopped");
    DurableConsumer running =
        kaiku.durableTopic("stalled", String.class).consumer("other").start(message -> {});
    Wait.value(running.ready());
    var consumers = new DurableConsumers();
    consumers.start(unreadable, "other", () -> running);
    var cache = new StalledSubscriptions(consumers, () -> 0);

    network.awaitSubscription(
        kaiku.durableTopic("stalled", String.class),
        "other",
        any -> cache.get().isEmpty() && !cache.failures().isEmpty());

    assertThat(cache.failures().get("stalled")).containsAnyOf("stopped", "closed");
    consumers.stop();
    assertThat(cache.failures()).isEmpty();
  }

  @Test
  void aLiveBatchCanHaveListsAsItsPayloads() {
    Wait.value(kaiku.publish("lists", List.of("tea", "milk")));

    assertThat(listeners.lists.take().value()).containsExactly("tea", "milk");
  }

  @Test
  void aLiveListenerIsInterruptedAndRetriedInTheOrderOfItsKey() {
    for (String order : List.of("tea", "milk")) {
      Wait.value(kaiku.publish("live", order, Meta.key("k")));
    }

    assertThat(listeners.live.takeValues(4)).containsExactly("tea", "tea", "milk", "milk");
  }

  @Test
  void aTopicNeedsTheRootOfASealedHierarchy() {
    assertThatThrownBy(() -> kaiku.durableTopic("batches", Placed.class))
        .hasMessageContaining("pass Change.class");
  }

  @Test
  @Tag("long")
  void aClosingContextHandsOverItsUnacknowledgedMessages() {
    network.keep("handover");
    DurableTopic<String> topic = kaiku.durableTopic("handover", String.class);
    Wait.value(topic.publish("tea", Meta.key("k")));
    Sources.application()
        .withBean(EventBus.class, () -> network.bus("replica"))
        .withBean(Asynchronous.class)
        .run(
            replica -> {
              Inbox<String> held = replica.getBean(Asynchronous.class).held();
              held.takeAcknowledgeable().retryAfter(Duration.ZERO, "not yet");
              held.takeAcknowledgeable();
              assertThat(network.awaitBlocked(topic, "test", "k").consumer()).isPresent();
            });

    BlockedEvent left = network.awaitBlocked(topic, "test", "k");
    assertThat(left.consumer()).isEmpty();
    assertThat(left.attempts()).isOne();
  }

  /** It is public because its proxy has another class loader. */
  @EnableAsync
  public static class Asynchronous {
    private final Inbox<String> held = new Inbox<>();

    public Inbox<String> held() {
      return held;
    }

    @Async
    @KaikuDurableListener(topic = "handover", subscription = "test")
    public void hold(AcknowledgeableMessage<String> message) {
      held.on(message);
    }
  }

  private static List<Observation.Context> observed(String name, String topic) {
    return observed.stream()
        .filter(
            each ->
                name.equals(each.getName())
                    && tag(each, "messaging.destination.name").equals(topic))
        .toList();
  }

  private static String tag(Observation.Context observation, String key) {
    return observation.getAllKeyValues().stream()
        .filter(each -> each.getKey().equals(key))
        .map(KeyValue::getValue)
        .findFirst()
        .orElseThrow();
  }

  private static <C> String traceOf(ReceiverContext<C> observation) {
    return String.valueOf(observation.getGetter().get(observation.getCarrier(), "trace"));
  }
}
