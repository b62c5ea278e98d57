package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.ConsumerProgram.BAD;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.harness.Wait;
import io.kaiku.streams.Keys;
import io.kaiku.streams.bus.ConsumerProgram.Handler;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.StoppedKeepers;
import io.kaiku.streams.testing.FixedPorts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs three keepers and each consumer in a JVM of its own. This JVM publishes, and acts as the
 * operator. An event is a text of the form {@code KEY/NUMBER}.
 */
@Tag("long")
@Timeout(400)
class DurableConsumerProcessTest {
  private static final String BILLING = "billing";
  private static final String SHIPPING = "shipping";
  private static final int CONSUMER_HEAP_MIB = 64;
  private static final List<String> TOPICS =
      IntStream.range(0, 16).mapToObj(index -> "orders" + index).toList();

  /** Spaces the requests for the status, each of which occupies all keepers. */
  private static final Executor POLL =
      CompletableFuture.delayedExecutor(200, TimeUnit.MILLISECONDS);

  private static final Iterator<String> unusedTopics = TOPICS.iterator();
  private static final List<String> addresses = new ArrayList<>();
  private static final List<ConsumerProcess> keepers = new ArrayList<>();
  @TempDir private static Path directory;
  private static String settings;
  private static EventBus operator;

  private final List<ConsumerProcess> consumers = new ArrayList<>();
  private final DurableTopic<String> topic =
      operator.topic(unusedTopics.next(), Codec.utf8()).durable();

  @BeforeAll
  static void startFleet() throws IOException {
    var list = new StringJoiner(", ", "[", "]");
    for (int index = 0; index < 3; index++) {
      addresses.add("/ip4/127.0.0.1/tcp/" + FixedPorts.reserved());
      list.add(ConfigUtil.quoteString(addresses.getLast() + "/p2p/" + idAt(index)));
    }
    settings = "kaiku.durable.topic { keepers = " + list + " }\n";
    List<String> members =
        addresses.stream().map(address -> idAt(addresses.indexOf(address))).toList();
    StoppedKeepers.found(new StoppedKeepers.Place(directory.resolve("events0"), ""), members, "");
    startKeepers();
    operator = EventBus.builder().config(settings).listen("127.0.0.1:0").startBlocking();
  }

  private static String idAt(int index) {
    return Keys.plain(directory.resolve("key" + index)).loadOrCreate().peerId().toString();
  }

  private static void startKeepers() throws IOException {
    keepers.clear();
    for (int index = 0; index < addresses.size(); index++) {
      String store = ConfigUtil.quoteString(directory.resolve("events" + index).toString());
      keepers.add(
          new ConsumerProcess(
              256,
              settings + "kaiku.durable.directory = " + store,
              addresses.get(index),
              directory.resolve("key" + index).toString(),
              String.join(",", TOPICS)));
    }
    keepers.forEach(ConsumerProcess::awaitReady);
  }

  @AfterEach
  void killConsumers() {
    consumers.forEach(ConsumerProcess::close);
  }

  @AfterAll
  static void stopFleet() {
    keepers.forEach(ConsumerProcess::close);
    operator.close();
  }

  @Test
  void aFailingKeyDelaysOnlyItselfAndTheLagCountsOnlyItsEvents() throws IOException {
    List<String> waiting = publish(ofKey(BAD, 2_000));
    List<String> others = publish(ofKeys("k", 1_000));
    ConsumerProcess first = start(Handler.FAILS_FOREVER);

    var status = await(BILLING, now -> now.lag() == 2_000 && now.stalled());
    assertThat(status.blocked())
        .singleElement()
        .satisfies(
            blocked -> {
              assertThat(blocked.key()).isEqualTo(BAD);
              assertThat(blocked.error()).contains("rejected bad/0");
              assertThat(blocked.consumer()).contains(status.members().getFirst().id());
            });
    first.stop();
    assertThat(first.handled(BILLING)).containsExactlyInAnyOrderElementsOf(others);
    assertThat(finish(start(Handler.HEALTHY))).isEqualTo(waiting);
  }

  @Test
  void aFailingKeyWithTwiceTheHeapDelaysNoOtherBucket() throws IOException {
    List<String> waiting = publish(ofKey(BAD, 2 * CONSUMER_HEAP_MIB * 256), 4_096);
    List<String> others = publish(ofKeys("k", 1_000));
    List<String> elsewhere = inOtherBuckets(others);
    ConsumerProcess consumer = start(Handler.FAILS_FOREVER);

    Wait.until(
        "the other buckets are handled",
        () -> Set.copyOf(consumer.handled(BILLING)).containsAll(elsewhere));
    await(
        BILLING,
        now -> now.lag() == waiting.size() + others.size() - consumer.handled(BILLING).size());
    consumer.repair();

    List<String> handled = finish(consumer);
    assertThat(handled).filteredOn(event -> event.startsWith(BAD)).isEqualTo(waiting);
    assertThat(handled)
        .filteredOn(event -> !event.startsWith(BAD))
        .containsExactlyInAnyOrderElementsOf(others);
  }

  @Test
  void anEventThatHaltsTheJvmIsTheOnlyDeadLetterOfTwoSubscriptions() throws IOException {
    var innocent = new ArrayList<>(publish(ofKeys("before", 500)));
    publish(ofKey(BAD, 1));
    innocent.addAll(publish(ofKeys("after", 500)));
    Wait.value(topic.createSubscription(BILLING, Start.beginning()));

    do {
      assertThat(consumers).as("crashed consumers").hasSizeLessThan(8);
      ConsumerProcess consumer = start(Handler.CRASHES);
      consumer.consume(topic, SHIPPING, Handler.BUSY);
      await(BILLING, now -> now.lag() == 0 || consumer.hasEnded());
    } while (consumers.getLast().hasEnded());
    await(SHIPPING, now -> now.lag() == 0);
    consumers.getLast().stop();

    assertThat(onlyDeadLetter("bad/0").reason()).contains("crash");
    assertThat(handledByAll(BILLING)).hasSameElementsAs(innocent);
    assertThat(handledByAll(SHIPPING)).containsAll(innocent).contains("bad/0");
  }

  @Test
  void anEventThatAlwaysTimesOutIsTheOnlyDeadLetter() throws IOException {
    publish(ofKey(BAD, 1));
    List<String> others = publish(ofKeys("k", 200));

    assertThat(finish(start(Handler.TIMES_OUT))).containsExactlyInAnyOrderElementsOf(others);
    assertThat(onlyDeadLetter("bad/0").attempts()).isEqualTo(2);
  }

  @Test
  void attemptsAndDelaysOutlastTheKillingOfTheConsumerAndOfAllKeepers() throws IOException {
    publish(List.of("postponed/0", "postponed/1", "flaky/0"));
    ConsumerProcess first = start(Handler.SETTLES);
    BlockedEvent postponed =
        await(BILLING, now -> now.blocked().stream().mapToInt(BlockedEvent::attempts).sum() == 3)
            .blocked()
            .stream()
            .filter(blocked -> blocked.key().equals("postponed"))
            .findAny()
            .orElseThrow();
    // A status can show what is not yet synced, whereas an acknowledgement follows a sync.
    publish(List.of("later/0"));

    first.close();
    keepers.forEach(ConsumerProcess::close);
    startKeepers();
    ConsumerProcess second = start(Handler.HEALTHY);

    assertThat(await(BILLING, now -> now.lag() == 2 && now.blockedCount() == 1).blocked())
        .extracting(
            BlockedEvent::id,
            BlockedEvent::attempts,
            BlockedEvent::error,
            BlockedEvent::nextAttempt)
        .containsExactly(tuple(postponed.id(), 1, "closed for lunch", postponed.nextAttempt()));
    second.stop();
    assertThat(second.called(BILLING)).containsExactlyInAnyOrder("flaky/0#3", "later/0#1");
  }

  @Test
  void aFailingBatchIsDividedUntilOneEventFails() throws IOException {
    List<String> ordered = publish(ofKey("one", 300));
    publish(ofKey(BAD, 1));
    List<String> others = publish(ofKeys("k", 700));
    ConsumerProcess consumer = start(Handler.BATCH);

    assertThat(finish(consumer)).hasSize(1_000).containsSubsequence(ordered).containsAll(others);
    assertThat(consumer.printed("batch", BILLING).stream().mapToInt(Integer::parseInt).max())
        .hasValue(ConsumerProgram.MAX_BATCH);
    assertThat(onlyDeadLetter("bad/0").attempts()).isEqualTo(2);
  }

  @Test
  void messagesAreAcknowledgedLaterRetriedExtendedAndGivenUp() throws IOException {
    publish(List.of("slow/0", "slow/1", "flaky/0", "invalid/0", "forgotten/0"));
    ConsumerProcess consumer = start(Handler.SETTLES);

    await(
        BILLING,
        now ->
            now.lag() == 4
                && consumer.called(BILLING).containsAll(List.of("forgotten/0#2", "flaky/0#3")));
    assertThat(consumer.called(BILLING))
        .filteredOn(call -> call.startsWith("slow"))
        .containsExactly("slow/0#1");
    consumer.repair();

    assertThat(finish(consumer))
        .containsExactlyInAnyOrder("slow/0", "slow/1", "flaky/0", "forgotten/0");
    assertThat(onlyDeadLetter("invalid/0").reason()).isEqualTo("no such account");
  }

  @Test
  void aSourceDeliversOnlyWhatIsRequested() throws IOException {
    List<String> events = publish(ofKeys("k", 1_000));
    ConsumerProcess consumer = start(Handler.SOURCE);

    var status =
        await(
            BILLING,
            now ->
                now.members().stream()
                    .anyMatch(
                        member ->
                            member.running() == ConsumerProgram.DEMAND
                                && member.queued() == events.size() - ConsumerProgram.DEMAND));
    assertThat(status.lag()).isEqualTo(events.size());
    consumer.repair();

    assertThat(finish(consumer)).containsExactlyInAnyOrderElementsOf(events);
  }

  @Test
  void skippingABlockedEventRepeatsNoOther() throws IOException {
    var others = new ArrayList<>(publish(ofKeys("before", 7)));
    publish(ofKey(BAD, 1));
    others.addAll(publish(ofKeys("after", 992)));
    start(Handler.FAILS_FOREVER);
    start(Handler.FAILS_FOREVER);
    var status =
        await(
            BILLING,
            now -> now.lag() == 1 && now.stalled() && sharesOf(now).equals(List.of(32, 32)));

    assertThat(Wait.value(topic.skip(BILLING, status.blocked().getFirst().id()))).isTrue();

    await(BILLING, now -> now.lag() == 0 && !now.stalled() && now.blocked().isEmpty());
    consumers.forEach(ConsumerProcess::stop);
    assertThat(handledByAll(BILLING)).containsExactlyInAnyOrderElementsOf(others);
    assertThat(onlyDeadLetter("bad/0").reason()).contains("rejected bad/0");
  }

  @Test
  void deadLettersAreRetriedOnceAndOnlyForTheirSubscription() throws IOException {
    List<String> events = publish(ofKeys(BAD, 10));
    ConsumerProcess consumer = start(Handler.FAILS_TWICE);
    consumer.consume(topic, SHIPPING, Handler.HEALTHY);
    await(BILLING, now -> now.lag() == 0);
    await(SHIPPING, now -> now.lag() == 0);
    consumer.stop();
    List<Message<DeadLetter>> letters = deadLetters();
    assertThat(Wait.value(topic.deadLetterStates(letters)))
        .hasSize(10)
        .containsOnly(DeadLetter.State.OPEN);

    assertThat(Wait.value(topic.retryDeadLetters(letters))).containsOnly(DeadLetter.State.RETRYING);
    start(Handler.HEALTHY).consume(topic, SHIPPING, Handler.HEALTHY);
    Wait.until(
        "the letters are resolved",
        () ->
            Wait.value(topic.deadLetterStates(letters)).stream()
                .allMatch(DeadLetter.State.RESOLVED::equals));
    assertThat(Wait.value(topic.retryDeadLetters(letters))).containsOnly(DeadLetter.State.RESOLVED);

    publish(List.of("last/0"));
    await(SHIPPING, now -> now.lag() == 0);
    finish(consumers.getLast());
    for (String subscription : List.of(BILLING, SHIPPING)) {
      assertThat(handledByAll(subscription)).hasSize(11).containsAll(events).contains("last/0");
    }
  }

  @Test
  void consumersHaveEqualSharesAlsoAfterSomeHaveLeft() throws IOException {
    for (int process = 0; process < 2; process++) {
      ConsumerProcess consumer = start(Handler.HEALTHY);
      for (int further = 0; further < 7; further++) {
        consumer.consume(topic, BILLING, Handler.HEALTHY);
      }
    }
    await(BILLING, now -> sharesOf(now).equals(Collections.nCopies(16, 4)));
    publish(ofKeys("k", 10_000));

    assertThat(finish(consumers.getFirst())).hasSizeBetween(4_500, 5_500);
    await(BILLING, now -> sharesOf(now).equals(Collections.nCopies(8, 8)));
    consumers.getLast().stop();
    assertThat(handledByAll(BILLING)).hasSize(10_000).doesNotHaveDuplicates();
  }

  @Test
  void aStuckConsumerGivesUpItsOtherBucketsUntilItsCallReturns() throws IOException {
    publish(ofKey(BAD, 1));
    ConsumerProcess stuck = start(Handler.IGNORES_INTERRUPT);
    Wait.until("the call has begun", () -> !stuck.called(BILLING).isEmpty());
    List<String> others = publish(ofKeys("k", 100));
    ConsumerProcess healthy = start(Handler.HEALTHY);

    await(
        BILLING,
        now ->
            now.stalled()
                && now.members().stream().anyMatch(ConsumerStatus::stuck)
                && healthy.handled(BILLING).containsAll(inOtherBuckets(others)));
    stuck.repair();

    await(
        BILLING, now -> now.lag() == 0 && !now.stalled() && sharesOf(now).equals(List.of(32, 32)));
    consumers.forEach(ConsumerProcess::stop);
    assertThat(handledByAll(BILLING)).hasSize(101).containsAll(others).contains("bad/0");
  }

  private ConsumerProcess start(Handler handler) throws IOException {
    var consumer = new ConsumerProcess(CONSUMER_HEAP_MIB, settings);
    consumers.add(consumer);
    consumer.awaitReady();
    consumer.consume(topic, BILLING, handler);
    return consumer;
  }

  /** Stops a consumer once no event is left, and returns those that it has handled. */
  private List<String> finish(ConsumerProcess consumer) {
    await(BILLING, now -> now.lag() == 0);
    consumer.stop();
    return consumer.handled(BILLING);
  }

  private List<String> handledByAll(String subscription) {
    return consumers.stream().flatMap(consumer -> consumer.handled(subscription).stream()).toList();
  }

  private LogStatus.Subscription await(String name, Predicate<LogStatus.Subscription> condition) {
    var latest = new AtomicReference<LogStatus.Subscription>();
    try {
      Wait.until(
          "the status of " + name,
          () -> {
            Wait.value(
                    CompletableFuture.supplyAsync(topic::status, POLL)
                        .thenCompose(status -> status))
                .subscriptions()
                .stream()
                .filter(status -> status.name().equals(name))
                .forEach(latest::set);
            return latest.get() != null && condition.test(latest.get());
          });
    } catch (AssertionError e) {
      LogStatus.Subscription last = latest.get();
      throw last == null
          ? e
          : new AssertionError("the last status was " + last + last.members() + last.blocked(), e);
    }
    return latest.get();
  }

  private List<Message<DeadLetter>> deadLetters() {
    var letters = new CopyOnWriteArrayList<Message<DeadLetter>>();
    Wait.value(topic.deadLetters().replay(Start.beginning()).forEach(letters::add));
    return letters;
  }

  private DeadLetter onlyDeadLetter(String event) {
    List<DeadLetter> letters = deadLetters().stream().map(Message::value).toList();
    assertThat(letters)
        .extracting(DeadLetter::subscription, letter -> letter.bytes().utf8())
        .containsExactly(tuple(BILLING, event));
    return letters.getFirst();
  }

  private List<String> publish(List<String> events) {
    return publish(events, 0);
  }

  private List<String> publish(List<String> events, int padding) {
    events.stream()
        .map(event -> topic.publish(event + " ".repeat(padding), Meta.key(keyOf(event))))
        .toList()
        .forEach(Wait::value);
    return events;
  }

  private static List<Integer> sharesOf(LogStatus.Subscription status) {
    return status.members().stream().map(ConsumerStatus::buckets).toList();
  }

  private static List<String> ofKey(String key, int count) {
    return IntStream.range(0, count).mapToObj(number -> key + "/" + number).toList();
  }

  private static List<String> ofKeys(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(number -> prefix + number + "/0").toList();
  }

  private static List<String> inOtherBuckets(List<String> events) {
    int blocked = BucketOffsets.bucketOf(BAD, 0);
    return events.stream()
        .filter(event -> BucketOffsets.bucketOf(keyOf(event), 0) != blocked)
        .toList();
  }

  private static String keyOf(String event) {
    return event.substring(0, event.indexOf('/'));
  }
}
