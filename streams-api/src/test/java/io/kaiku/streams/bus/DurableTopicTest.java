package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Publishes to a lone keeper, and reads from it. */
class DurableTopicTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;

  private EventBus keeper(String settings, EventBus... neighbours) {
    return BUSES.start("eu", Orders.keptIn(directory) + settings, neighbours);
  }

  @Test
  void aTopicOfTheSettingsDropsARepeatedEvent() {
    DurableTopic<Integer> orders = Orders.of(keeper(""));
    Meta meta = Meta.none().eventId("payment");

    assertThat(Wait.value(orders.publish(1, meta)).duplicate()).isFalse();
    assertThat(Wait.value(orders.publish(1, meta)).duplicate()).isTrue();
    assertThat(Orders.messagesOf(orders)).hasSize(1);
  }

  @Test
  void oneServiceKeepsItsOwnTopicAcrossARestartWithOtherSettings() {
    EventBus before = keeper("");
    Orders.publish(before, 1, 3_000);
    Wait.value(before.stop());

    EventBus after = keeper("durable.topic.max-age = 30d");
    Orders.publish(after, 3_001, 3_010);

    assertThat(Orders.replay(after)).isEqualTo(Orders.numbers(1, 3_010));
    LogStatus status = Wait.value(Orders.of(after).status());
    assertThat(status.ordered()).isTrue();
    assertThat(status.maxAge()).isEqualTo(Duration.ofDays(30));
    assertThat(status.keepers())
        .singleElement()
        .satisfies(
            keeper -> {
              assertThat(keeper.id()).isEqualTo(before.id());
              assertThat(keeper.events()).isEqualTo(3_010);
              assertThat(keeper.streams()).isOne();
              assertThat(keeper.oldest()).isPresent();
              assertThat(keeper.problem()).isEmpty();
            });
  }

  @Test
  void aSinkCompletesWhenAllItsEventsAreStoredInOrder() {
    EventBus keeper = keeper("");

    Wait.value(Source.range(1, 500).runWith(Orders.of(keeper).sink(), BUSES.system()));

    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(1, 500));
  }

  @Test
  void aServiceListsTheDurableTopicsThatItKeepsConfiguresOrUses() {
    EventBus keeper = keeper("");
    EventBus shop = BUSES.start("eu", "durable.topics.audit {}", keeper);
    Wait.until("the announcement has arrived", () -> shop.isDurable("orders"));
    assertThat(shop.durableTopics()).containsExactly("audit");

    var unused = shop.topic("orders", Codec.utf8());
    unused = shop.topic("news", Codec.utf8());

    assertThat(keeper.durableTopics()).containsExactly("orders");
    assertThat(shop.durableTopics()).containsExactly("audit", "orders");
    assertThat(shop.isDurable("orders.dead")).isFalse();
  }

  @Test
  void aServiceReportsThatItsStoreHasFailed() throws IOException {
    EventBus keeper = keeper("");
    assertThat(keeper.storeFailure()).isEmpty();

    Files.move(directory.resolve("events"), directory.resolve("unmounted"));
    var unused = Orders.of(keeper).publish(1);

    Wait.until("the store has failed", () -> keeper.storeFailure().isPresent());
  }

  @Test
  void aClientFindsAKeeperThatIsNotItsNeighbour() {
    EventBus hub = BUSES.start("eu", "", keeper(""));
    EventBus shop = BUSES.start("us", "", hub);

    Stored stored =
        Wait.value(
            Orders.of(shop)
                .publish(7, Meta.key("a").subject("eu.placed").header("tenant", "acme")));

    List<Message<Integer>> messages = new ArrayList<>();
    Wait.value(Orders.of(hub).replay(Start.beginning()).forEach(messages::add));
    assertThat(messages)
        .singleElement()
        .satisfies(
            message -> {
              assertThat(
                      List.of(
                          message.value(),
                          message.key(),
                          message.subject(),
                          message.from(),
                          message.epoch(),
                          message.sequence()))
                  .isEqualTo(
                      List.of(7, "a", "eu.placed", shop.id(), stored.epoch(), stored.sequence()));
              assertThat(message.header("tenant")).contains("acme");
              assertThat(message.publishedAt()).contains(stored.publishedAt());
            });
  }

  @Test
  void liveSubscribersReceiveStoredAndOrdinaryEventsButOnlyTheFormerAreKept() {
    EventBus keeper = keeper("");
    EventBus shop = BUSES.start("eu", "", keeper);
    List<Integer> live = new CopyOnWriteArrayList<>();
    Orders.of(keeper).live().subscribe(event -> live.add(event.value()));
    Wait.value(Orders.of(shop).live().ready());

    for (int number = 1; number <= 100; number++) {
      Orders.publish(shop, number, number);
      Wait.value(Orders.of(shop).live().publish(-number));
    }

    Wait.until("all events have arrived", () -> live.size() == 200);
    assertThat(live.stream().filter(number -> number > 0)).isEqualTo(Orders.numbers(1, 100));
    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(1, 100));
  }

  @Test
  void aCloseStoresWhatWasPublishedAndLaterCallsFail() {
    EventBus keeper = keeper("");
    EventBus shop = BUSES.start("eu", "", keeper);
    DurableTopic<Integer> orders = Orders.of(shop);
    List<CompletionStage<Stored>> results =
        Orders.numbers(1, 500).stream().map(orders::publish).toList();

    shop.close();

    results.forEach(Wait::value);
    assertThat(Orders.replay(keeper)).isEqualTo(Orders.numbers(1, 500));
    assertThat(Orders.failureOf(orders.publish(0))).isInstanceOf(DurableException.NotStored.class);
    assertThat(Orders.failureOf(orders.status())).isInstanceOf(KaikuException.Stopped.class);
    assertThatThrownBy(() -> orders.consumer("late").start(message -> {}))
        .isInstanceOf(KaikuException.Stopped.class);
  }

  @Test
  void publishingContinuesInOrderAfterTheKeeperHasRestarted() {
    EventBus keeper = keeper("");
    EventBus shop = BUSES.start("eu", "", keeper);
    Orders.publish(shop, 1, 10);
    Wait.value(keeper.stop());
    List<CompletionStage<Stored>> waiting =
        Orders.numbers(11, 20).stream().map(Orders.of(shop)::publish).toList();

    keeper("", shop);

    waiting.forEach(Wait::value);
    assertThat(Orders.replay(shop)).isEqualTo(Orders.numbers(1, 20));
  }

  @Test
  void aReplayStartsAtATimeFiltersAndFollows() {
    EventBus bus = keeper("");
    DurableTopic<Integer> orders = Orders.of(bus);
    Instant first = Wait.value(orders.publish(1)).publishedAt();
    Wait.until(
        "the clock has advanced", () -> Wait.value(orders.publish(0)).publishedAt().isAfter(first));
    Wait.value(orders.publish(2, Meta.none().subject("eu.placed")));

    assertThat(Orders.valuesOf(orders.replay(Start.at(first.plusMillis(1))))).containsExactly(0, 2);
    assertThat(Orders.valuesOf(orders.replay(Start.now()))).isEmpty();
    var followed =
        orders
            .replay(Start.beginning())
            .subject("*.placed")
            .following()
            .source()
            .map(Message::value)
            .take(2)
            .runWith(Sink.seq(), BUSES.system());
    Wait.value(orders.publish(3, Meta.none().subject("us.placed")));
    assertThat(Wait.value(followed)).containsExactly(2, 3);
  }

  @Test
  void anUnreadableEventFailsAReplayUnlessItHasACallback() {
    EventBus bus = keeper("");
    Wait.value(bus.topic("orders", Codec.utf8()).durable().publish("not a number"));
    Wait.value(bus.topic("orders", Codec.utf8()).durable().publish("2"));
    EventReplay<Integer> replay = Orders.of(bus).replay(Start.beginning());
    List<String> unreadable = new ArrayList<>();

    assertThat(Orders.failureOf(replay.forEach(message -> {})))
        .isInstanceOf(KaikuException.CodecFailed.class);
    assertThat(Orders.valuesOf(replay.onUnreadable(event -> unreadable.add(event.bytes().utf8()))))
        .containsExactly(2);
    assertThat(unreadable).containsExactly("not a number");
  }

  @Test
  void aReplayWhoseStageIsIgnoredLogsItsFailure() {
    EventBus bus = keeper("");
    Wait.value(bus.topic("orders", Codec.utf8()).durable().publish("not a number"));
    EventReplay<Integer> replay = Orders.of(bus).replay(Start.beginning());

    try (CapturedLog log = CapturedLog.warningsOf(EventReplay.class)) {
      var unusedFollowing = replay.following().forEach(message -> {}).thenRun(() -> {});
      log.awaitLine("a replay of topic orders has failed");
      log.clear();
      var unusedFinite = replay.forEach(message -> {});
      log.awaitLine("a replay of topic orders has failed");
    }
  }

  @Test
  void theLargestEventsPassAlsoAsDeadLetters() {
    EventBus shop = BUSES.start("eu", "", keeper(""));
    DurableTopic<Bytes> blobs = shop.topic("orders", Codec.bytes()).durable();
    Bytes largest = Bytes.wrap(new byte[TopicConfig.DEFAULT_MAX_DATA_BYTES]);
    IntStream.range(0, 12).mapToObj(i -> blobs.publish(largest)).toList().forEach(Wait::value);
    blobs
        .consumer("picky")
        .retry(1, Duration.ZERO)
        .start(
            message -> {
              throw new IllegalStateException("x".repeat(100_000));
            });

    Wait.until(
        "all are dead letters",
        () -> Wait.value(blobs.deadLetters().status()).keepers().getFirst().events() == 12);
    assertThat(Orders.valuesOf(blobs.deadLetters().replay(Start.beginning())))
        .hasSize(12)
        .allMatch(letter -> letter.bytes().equals(largest));
    assertThat(Orders.failureOf(blobs.publish(largest.concat(Bytes.utf8("!")))))
        .isInstanceOf(KaikuException.PublishRefused.class);
  }

  @Test
  void theSizeLimitStopsDurablePublishingAndNothingElse() {
    EventBus bus = keeper("durable.topic.max-bytes = 1KiB");
    DurableTopic<Integer> orders = Orders.of(bus);

    Wait.until(
        "an event is refused",
        () -> Wait.value(orders.publish(1).handle((stored, failure) -> failure != null)));

    assertThat(Orders.failureOf(orders.publish(2)))
        .matches(failure -> failure instanceof DurableException known && !known.isDenied())
        .hasMessageContaining("size limit");
    assertThat(Wait.value(orders.status()).keepers().getFirst().problem())
        .contains("the topic has reached its size limit");
    assertThat(Orders.replay(bus)).isNotEmpty().containsOnly(1);
    Wait.value(orders.live().publish(3));
  }

  @Test
  void accessListsLimitPublishingReadingAndManaging() {
    EventBus writer = BUSES.start("eu", "");
    EventBus reader = BUSES.start("eu", "");
    keeper(
        String.format(
            Locale.ROOT,
            "streams.topics.orders.publishers = [\"%1$s\"], durable.topic { readers = [\"%2$s\"],"
                + " managers = [\"%1$s\"] }",
            writer.id(),
            reader.id()),
        writer,
        reader);
    Orders.publish(writer, 1, 1);

    assertThat(
            Stream.of(
                Orders.of(reader).publish(2),
                Orders.of(writer).replay(Start.beginning()).forEach(message -> {}),
                Orders.of(reader).consumer("billing").start(message -> {}).ended(),
                Orders.of(reader).giveUpUnavailable()))
        .allSatisfy(DurableTopicTest::assertDenied);
    Wait.value(Orders.of(writer).createSubscription("billing", Start.beginning()));
    var handled = new CompletableFuture<Integer>();
    Orders.of(reader).consumer("billing").start(message -> handled.complete(message.value()));
    assertThat(Wait.value(handled)).isEqualTo(1);
    assertDenied(Orders.of(reader).deleteSubscription("billing"));
    assertDenied(Orders.of(writer).consumer("billing").start(message -> {}).ended());
  }

  private static void assertDenied(CompletionStage<?> stage) {
    assertThat(Orders.failureOf(stage))
        .hasMessageContaining("not on the topic's access list")
        .matches(failure -> failure instanceof DurableException known && known.isDenied());
  }

  @Test
  void twoLoneKeepersOfOneTopicStopPublishing() {
    EventBus first = keeper("");
    BUSES.start("eu", Orders.keptIn(directory.resolve("second")), first);

    Wait.until(
        "a publish names the conflict",
        () ->
            Wait.value(
                Orders.of(first)
                    .publish(1)
                    .handle(
                        (stored, failure) ->
                            String.valueOf(failure).contains("keeps the topic independently"))));
  }

  @Test
  void aStoreThatIsInUseOrMissingFailsTheStart() {
    keeper("");

    assertThatThrownBy(
            () ->
                BUSES.start(
                    "eu",
                    "durable.keep = [orders], durable.directory = "
                        + ConfigUtil.quoteString(directory.resolve("events").toString())))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("is already open");
    assertThatThrownBy(() -> EventBus.builder().keep("orders").startBlocking())
        .hasMessageContaining("no place to store them");
  }

  @Test
  void aStartThatFailsReleasesTheStore() {
    assertThatThrownBy(
            () ->
                EventBus.builder()
                    .keep("orders")
                    .dataFolder(directory)
                    .listen("192.0.2.1:0")
                    .startBlocking())
        .isInstanceOf(KaikuException.ListenFailed.class);

    Orders.publish(keeper(""), 1, 1);
  }

  @Test
  void misuseIsRefusedAtOnce() {
    EventBus bus = BUSES.start("eu", "");

    assertThatThrownBy(() -> bus.topic("ticks", Codec.utf8(), TopicRules.unsigned()).durable())
        .hasMessageContaining("the topic is unsigned");
    assertThatThrownBy(() -> bus.topic("orders.dead", Codec.utf8()).durable())
        .hasMessageContaining("reserved for the dead letters of orders");
    assertThatThrownBy(() -> Orders.of(bus).consumer("a b"))
        .hasMessageContaining("invalid character");
    assertThatThrownBy(() -> Orders.of(bus).consumer("a").retry(0, Duration.ZERO))
        .hasMessageContaining("at least 1");
    assertThatThrownBy(() -> Orders.of(bus).consumer("a").timeout(Duration.ofSeconds(-1)))
        .hasMessageContaining("1 ms to a day");
  }
}
