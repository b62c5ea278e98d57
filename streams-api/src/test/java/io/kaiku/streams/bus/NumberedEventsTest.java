package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Verdict;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Ordered delivery, repair and metadata between buses on loopback. */
class NumberedEventsTest {

  private static final String SMALL_CACHE = "kaiku.gossipsub.ordering.cache-bytes = 256KiB\n";

  private static TestBuses network;
  private static EventBus writer;
  private static EventBus reader;

  private final List<String> log = Collections.synchronizedList(new ArrayList<>());
  private String name = "";

  @BeforeAll
  static void start() {
    network = new TestBuses();
    writer = network.onLoopback("eu", TestBuses.ACKNOWLEDGEMENTS);
    reader =
        network.onLoopback(
            "eu",
            SMALL_CACHE + "kaiku.streams.subscription.max-spill-bytes = 0",
            TestBuses.hostAndPort(writer));
  }

  @AfterAll
  static void stop() {
    writer.close();
    reader.close();
    network.close();
  }

  @BeforeEach
  void nameTheTopic(TestInfo test) {
    name = test.getTestMethod().orElseThrow().getName() + test.getDisplayName();
  }

  private EventTopic<String> topic(EventBus bus) {
    return bus.topic(name, Codec.utf8());
  }

  private EventTopic<String> readyWriter() {
    Wait.value(topic(writer).ready());
    return topic(writer);
  }

  private Subscription record(EventTopic<String> topic) {
    return topic
        .consumer()
        .onMissed(count -> log.add("missed " + count))
        .start(message -> log.add(message.value().strip()));
  }

  private static void publish(EventTopic<String> topic, int from, int to, int padding) {
    IntStream.range(from, to)
        .mapToObj(i -> topic.publish(i + " ".repeat(padding)))
        .toList()
        .forEach(Wait::value);
  }

  private static List<String> numbers(int from, int to) {
    return IntStream.range(from, to).mapToObj(String::valueOf).toList();
  }

  private void awaitLast(int number) {
    Wait.until("event " + number + " is handled", () -> log.contains(String.valueOf(number)));
  }

  /** Asserts that the log has a prefix of the events, an exact report, and all later events. */
  private void assertOneExactGap(int before, int total) {
    int missed = Integer.parseInt(log.get(before).substring("missed ".length()));
    assertThat(log.subList(0, before)).isEqualTo(numbers(0, before));
    assertThat(log.subList(before + 1, log.size())).isEqualTo(numbers(before + missed, total));
  }

  @Test
  void concurrentPublishersShareBatchesAndKeepTheirOrder() throws InterruptedException {
    List<Message<String>> received = Collections.synchronizedList(new ArrayList<>());
    topic(writer).consumer().start(received::add);
    List<Thread> threads =
        IntStream.range(0, 4)
            .mapToObj(
                thread ->
                    Thread.ofVirtual()
                        .start(
                            () -> publish(topic(writer), thread * 2_000, (thread + 1) * 2_000, 0)))
            .toList();
    for (Thread thread : threads) {
      thread.join();
    }

    Wait.until("all events are handled", () -> received.size() == 8_000);
    assertThat(received)
        .extracting(Message::sequence)
        .isEqualTo(LongStream.rangeClosed(1, 8_000).boxed().toList());
    Map<Integer, List<Integer>> byThread =
        received.stream()
            .map(message -> Integer.valueOf(message.value()))
            .collect(Collectors.groupingBy(number -> number / 2_000));
    assertThat(byThread.values())
        .allSatisfy(numbers -> assertThat(numbers).hasSize(2_000).isSorted());
  }

  @Test
  void aMessageCarriesItsMetadataAndARawSubscriberGetsTheSameEvent() {
    List<Received> raw = new CopyOnWriteArrayList<>();
    topic(reader).raw().subscribe(Buffer.spilling(), CallbackSubscriber.into(raw));
    var consumed = new CompletableFuture<Message<String>>();
    topic(reader).consumer().start(consumed::complete);

    String traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    Published result =
        Wait.value(
            readyWriter()
                .publish(
                    "placed",
                    Meta.key("ö42").subject("eu.placed").header("TraceParent", traceparent)));

    Message<String> message = Wait.value(consumed);
    assertThat(result.received()).containsExactly(reader.id());
    assertThat(
            List.of(
                message.value(),
                message.key(),
                message.subject(),
                message.from(),
                message.dataCentre()))
        .containsExactly("placed", "ö42", "eu.placed", writer.id(), "eu");
    assertThat(message.headers())
        .containsOnly(
            Map.entry("traceparent", traceparent),
            Map.entry("content-type", Codec.utf8().contentType()));
    assertThat(message.header("TRACEPARENT")).contains(traceparent);
    assertThat(message.ordered()).isTrue();
    assertThat(message.sequence()).isOne();
    assertThat(message.epoch()).hasSize(32);
    assertThat(message.publishedAt()).isPresent();
    Wait.until("the raw subscriber has the event", () -> !raw.isEmpty());
    assertThat(raw.getFirst())
        .isInstanceOfSatisfying(
            TopicMessage.class,
            plain -> {
              assertThat(plain.data().utf8()).isEqualTo("placed");
              assertThat(plain.id()).isEqualTo(message.id());
            });
  }

  @Test
  void aFilteredEventUsesNoDemand() {
    // The source requests fewer elements at a time than are filtered out.
    var matching =
        topic(reader)
            .consumer()
            .subject("*.placed")
            .subject("audit.>")
            .source()
            .map(Message::value)
            .take(2)
            .runWith(Sink.seq(), network.system());
    EventTopic<String> orders = readyWriter();

    Wait.value(orders.raw().publish(Bytes.utf8("plain")));
    for (String subject :
        List.of(
            "a", "b", "c", "d", "eu.paid", "eu.placed", "eu.placed.late", "audit", "audit.a.b")) {
      Wait.value(orders.publish(subject, Meta.none().subject(subject)));
    }

    assertThat(Wait.value(matching)).containsExactly("eu.placed", "audit.a.b");
  }

  @Test
  void aPlainMessageHasNoPosition() {
    var consumed = new CompletableFuture<Message<String>>();
    topic(reader).consumer().start(consumed::complete);

    Handed result = Wait.value(readyWriter().raw().publish(Bytes.utf8("plain")));

    Message<String> message = Wait.value(consumed);
    assertThat(message.ordered()).isFalse();
    assertThat(message.sequence()).isZero();
    assertThat(message.id()).isEqualTo(result.id());
  }

  @Test
  void metadataIsRefusedWhereItWouldBeLost() {
    EventTopic<String> unsigned = writer.topic(name, Codec.utf8(), TopicRules.unsigned());

    assertThatThrownBy(() -> Wait.value(unsigned.publish("x", Meta.key("k"))))
        .hasCauseInstanceOf(KaikuException.PublishRefused.class)
        .hasMessageContaining("the topic is unsigned");
  }

  @Test
  void theSizeLimitAppliesToEachEventAndARefusalLeavesNoGap() {
    TopicRules small = TopicRules.signed().withMaxBytes(100);
    record(reader.topic(name, Codec.utf8(), small));
    writer.topic(name, Codec.utf8(), small);
    EventTopic<String> orders = readyWriter();

    publish(orders, 0, 100, 90);
    assertThatThrownBy(() -> Wait.value(orders.publish("x".repeat(90), Meta.key("k".repeat(20)))))
        .hasCauseInstanceOf(KaikuException.PublishRefused.class);
    publish(orders, 100, 101, 90);

    awaitLast(100);
    assertThat(log).isEqualTo(numbers(0, 101));
  }

  @ParameterizedTest
  @EnumSource(names = {"ED25519", "ECDSA"})
  void whatWasPublishedDuringAnOutageIsFetchedFromAnotherSubscriber(KeyType type) {
    EventBusBuilder builder =
        EventBus.builder().network("test").listen("127.0.0.1:0").config(TestBuses.ACKNOWLEDGEMENTS);
    builder.peer().system(network.system()).identity(Identity.generate(type, new SecureRandom()));
    try (EventBus witness = network.onLoopback("", "");
        EventBus isolated = network.onLoopback("", "")) {
      record(topic(isolated));
      Wait.until("the topic is joined", () -> isolated.peer().topic(name).peers().joined());
      topic(witness).subscribe(event -> {});
      try (EventBus publisher = builder.seeds(TestBuses.hostAndPort(witness)).startBlocking()) {
        Wait.value(topic(publisher).ready());
        publish(topic(publisher), 0, 2_000, 1_000);
      }

      Wait.value(isolated.peer().connect(TestBuses.hostAndPort(witness)));

      awaitLast(1_999);
      assertThat(log).isEqualTo(numbers(0, 2_000));
    }
  }

  @Test
  void whatHasLeftTheCachesIsReportedExactly() {
    try (EventBus publisher = network.onLoopback("", SMALL_CACHE);
        EventBus witness = network.onLoopback("", SMALL_CACHE, TestBuses.hostAndPort(publisher));
        EventBus isolated = network.onLoopback("", "")) {
      record(topic(isolated));
      Wait.until("the topic is joined", () -> isolated.peer().topic(name).peers().joined());
      topic(witness).subscribe(event -> {});
      Wait.value(topic(publisher).ready());
      publish(topic(publisher), 0, 1_000, 1_000);

      Wait.value(isolated.peer().connect(TestBuses.hostAndPort(publisher)));

      awaitLast(999);
      assertOneExactGap(0, 1_000);
    }
  }

  @ParameterizedTest
  @CsvSource({"100, false", "1000, true"})
  void aSlowSubscriberReadsOnFromTheCacheUntilItIsEvicted(int events, boolean evicted) {
    var blocked = new CompletableFuture<Void>();
    Subscription slow =
        topic(reader)
            .consumer()
            .buffer(Buffer.spilling().withEvents(1))
            .onMissed(count -> log.add("missed " + count))
            .start(
                message -> {
                  log.add(message.value().strip());
                  blocked.join();
                });
    EventTopic<String> orders = readyWriter();
    publish(orders, 0, 1, 0);
    awaitLast(0);
    publish(orders, 1, 2, 0);
    // One full batch nearly fills the cache, so short runs keep the last batch from being evicted.
    for (int from = 2; from < events; from += 20) {
      publish(orders, from, Math.min(from + 20, events), 1_000);
    }
    Wait.until("all events have arrived", () -> slow.counts().offered() == events);

    blocked.complete(null);

    awaitLast(events - 1);
    if (evicted) {
      assertOneExactGap(2, events);
    } else {
      assertThat(log).isEqualTo(numbers(0, events));
    }
    assertThat(slow.counts().delivered() + slow.counts().missed()).isEqualTo(events);
  }

  @Test
  void theValidatorJudgesEachEventAndKeepsTheOrder() {
    var first = new CompletableFuture<Verdict>();
    AtomicInteger calls = new AtomicInteger();
    TopicRules rules =
        TopicRules.signed()
            .withValidator(
                message -> {
                  int number = Integer.parseInt(message.data().utf8());
                  calls.incrementAndGet();
                  return number == 0
                      ? first
                      : CompletableFuture.completedStage(
                          number == 7
                              ? Verdict.REJECT
                              : number % 2 == 0 ? Verdict.ACCEPT : Verdict.IGNORE);
                });
    record(reader.topic(name, Codec.utf8(), rules));
    publish(readyWriter(), 0, 300, 0);
    Wait.until("later events are validated meanwhile", () -> calls.get() > 10);
    assertThat(log).isEmpty();

    first.complete(Verdict.ACCEPT);

    awaitLast(298);
    assertThat(log)
        .isEqualTo(IntStream.range(0, 150).mapToObj(i -> String.valueOf(2 * i)).toList());
    Wait.until("each event is validated once", () -> calls.get() == 300);
  }

  @Test
  void closeDeliversTheEventsThatWaitInAnOpenBatch() {
    try (EventBus bus = network.onLoopback("", "")) {
      record(topic(bus));
      EventTopic<String> orders = topic(bus);
      IntStream.range(0, 1_000)
          .forEach(
              i -> {
                var unused = orders.publish(String.valueOf(i));
              });
    }

    assertThat(log).isEqualTo(numbers(0, 1_000));
  }

  @Test
  void aCallbackThatBlocksDoesNotDelayTheOthersOfItsBatch() {
    topic(reader).subscribe(event -> {});
    EventTopic<String> orders = readyWriter();
    var release = new CompletableFuture<Void>();
    AtomicInteger started = new AtomicInteger();
    Thread caller = Thread.currentThread();

    for (int i = 0; i < 500; i++) {
      var unused =
          orders
              .publish("x")
              .thenRun(
                  () -> {
                    started.incrementAndGet();
                    if (!Thread.currentThread().equals(caller)) {
                      release.join();
                    }
                  });
    }

    Wait.until("all callbacks have started", () -> started.get() == 500);
    release.complete(null);
  }
}
