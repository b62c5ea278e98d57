package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Uses ordered topics of one keeper. The tests share buses, and each declares a topic. */
@ResourceLock(CapturedLog.LOCK)
class OrderedTopicTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static EventBus keeper;
  private static EventBus shop;

  @BeforeAll
  static void start(@TempDir Path directory) {
    keeper = BUSES.start("eu", Orders.keptIn(directory) + "durable.catalogue.enabled = on");
    shop = BUSES.start("eu", TestBuses.ADMIN, keeper);
  }

  private static DurableTopic<String> declare(String name) {
    Wait.value(keeper.catalogue().declare(TopicDefinition.of(name)));
    return open(shop, name);
  }

  private static DurableTopic<String> open(EventBus bus, String name) {
    return bus.topic(name, Codec.utf8()).durable();
  }

  @Test
  void aRepeatedIdGetsTheOffsetOfItsOriginalAndReachesNoReader() {
    DurableTopic<String> topic = declare("ids");
    Meta meta = Meta.key("42").eventId("created");
    Stored first = Wait.value(topic.publish("created", meta));
    Stored copy = Wait.value(open(keeper, "ids").publish("copy", meta));
    Stored next = Wait.value(topic.publish("paid", meta.eventId("")));

    assertThat(List.of(first, copy, next))
        .extracting(Stored::offset, Stored::duplicate)
        .containsExactly(tuple(1L, false), tuple(1L, true), tuple(3L, false));
    List<Message<String>> handled = new CopyOnWriteArrayList<>();
    topic
        .consumer("billing")
        .startAcknowledging(
            message -> {
              handled.add(message);
              message.acknowledge();
            });
    Wait.until("both are handled", () -> handled.size() >= 2);
    for (var read : List.of(handled, Orders.messagesOf(topic))) {
      assertThat(read)
          .extracting(
              Message::value,
              Message::offset,
              Message::eventId,
              Message::from,
              Message::sequence,
              Message::missed)
          .containsExactly(
              tuple("created", 1L, "created", shop.id(), 1L, 0L),
              tuple("paid", 3L, "", shop.id(), 2L, 0L));
      assertThat(read.getLast().publishedAt()).contains(next.publishedAt());
      assertThat(read).map(Message::version).containsExactly(first.version(), next.version());
    }
    assertThat(Wait.value(topic.status()))
        .returns(true, LogStatus::ordered)
        .returns(Optional.of(keeper.id()), LogStatus::leader)
        .returns(3L, LogStatus::lastOffset);
  }

  @Test
  void versionsRiseWithinAndBetweenBatchesAndSoDoTheirTexts() {
    DurableTopic<String> topic = declare("versions");
    List<Version> versions =
        Stream.generate(() -> topic.publish("x")).limit(300).toList().stream()
            .map(stored -> Wait.value(stored).version().orElseThrow())
            .toList();

    assertThat(versions).isSorted().doesNotHaveDuplicates();
    assertThat(versions.getLast().isAfter(versions.getFirst())).isTrue();
    assertThat(versions).map(Version::toString).isSorted().map(Version::parse).isEqualTo(versions);
    assertThat(Orders.messagesOf(topic))
        .map(event -> event.version().orElseThrow())
        .isEqualTo(versions);
    assertThatThrownBy(() -> Version.parse("7")).hasMessageContaining("is not a version");
  }

  @Test
  void eventsThatPassOnTheHeadersOfOneMessageAreNoDuplicates() {
    DurableTopic<String> topic = declare("copied");
    Meta cause = Meta.none().eventId("cause").header("tenant", "acme");
    Meta passedOn = Meta.none().headers(cause.headers());

    assertThat(Wait.value(topic.publish("cause", cause)).duplicate()).isFalse();
    assertThat(Wait.value(topic.publish("first", passedOn)).duplicate()).isFalse();
    assertThat(Wait.value(topic.publish("second", passedOn)).duplicate()).isFalse();
    assertThat(Wait.value(topic.publish("cause", passedOn.eventId("cause"))).duplicate()).isTrue();
  }

  @Test
  void readersStartAndAreResetByOffset() {
    DurableTopic<String> topic = declare("offsets");
    Stream.of("a", "b", "c").map(topic::publish).toList().forEach(Wait::value);

    assertThat(Orders.valuesOf(topic.replay(Start.atOffset(2)))).containsExactly("b", "c");
    assertThat(Orders.valuesOf(topic.replay(Start.atOffset(4)))).isEmpty();
    assertThat(Orders.failureOf(topic.replay(Start.atOffset(5)).forEach(message -> {})))
        .hasMessageContaining("beyond the end");
    assertThatThrownBy(() -> Start.atOffset(0)).hasMessageContaining("begin at 1");

    List<String> handled = new CopyOnWriteArrayList<>();
    topic.consumer("audit").from(Start.atOffset(3)).start(message -> handled.add(message.value()));
    Wait.until("the last is handled", () -> !handled.isEmpty());
    Wait.value(topic.resetSubscription("audit", Start.atOffset(2)));
    Wait.until("two are repeated", () -> handled.size() >= 3);
    assertThat(handled).containsExactly("c", "b", "c");
  }

  /**
   * The event has no key, and its offset differs from its sequence number, so their buckets differ.
   */
  @Test
  void aBlockedEventIsSkippedByOffsetAndRetriedWithinTheWindow() {
    DurableTopic<String> topic = declare("blocked");
    Wait.value(open(keeper, "blocked").publish("good"));
    Wait.value(topic.publish("bad", Meta.none().eventId("bad")));
    var isFixed = new AtomicBoolean();
    List<Long> handled = new CopyOnWriteArrayList<>();
    topic
        .consumer("billing")
        .retry(2, Duration.ofHours(1))
        .start(
            message -> {
              assertThat(message.value().equals("good") || isFixed.get()).isTrue();
              handled.add(message.offset());
            });
    Supplier<List<BlockedEvent>> blocked =
        () ->
            Wait.value(topic.status()).subscriptions().stream()
                .flatMap(each -> each.blocked().stream())
                .toList();
    Wait.until("it is blocked", () -> !blocked.get().isEmpty());

    assertThat(blocked.get())
        .extracting(BlockedEvent::id, BlockedEvent::offset)
        .containsExactly(tuple("2", 2L));
    assertThat(Orders.failureOf(topic.skip("typo", "2")))
        .isInstanceOf(DurableException.NoSubscription.class);
    assertThat(Wait.value(topic.skip("billing", "1"))).isFalse();
    assertThat(Wait.value(topic.skip("billing", "2"))).isTrue();
    List<Message<DeadLetter>> letters = awaitDeadLetters(topic, 1);
    assertThat(letters.getFirst().from()).isEqualTo(shop.id());
    assertThat(letters.getFirst().value())
        .returns(shop.id(), DeadLetter::from)
        .returns(1L, DeadLetter::sequence)
        .returns(2L, DeadLetter::offset);
    assertThat(Wait.value(topic.deadLetterStates(letters))).containsExactly(DeadLetter.State.OPEN);

    isFixed.set(true);
    Wait.value(topic.retryDeadLetters(letters));
    Wait.until(
        "it is resolved",
        () -> Wait.value(topic.deadLetterStates(letters)).contains(DeadLetter.State.RESOLVED));
    assertThat(handled).containsExactly(1L, 2L);
  }

  @Test
  void aRepublishedDeadLetterIsNeverADuplicate() {
    DurableTopic<String> topic = declare("republished");
    Meta full = Meta.key("k").eventId("full");
    while (full.headers().size() < Meta.MAX_HEADERS) {
      full = full.header("h" + full.headers().size(), "");
    }
    for (Meta meta : List.of(Meta.key("k").eventId("own"), Meta.key("k"), full)) {
      Wait.value(topic.publish("bad", meta));
    }
    topic.consumer("billing").startAcknowledging(message -> message.giveUp("it is bad"));

    for (int count : List.of(3, 6)) {
      for (Message<DeadLetter> letter : awaitDeadLetters(topic, count)) {
        assertThat(Wait.value(topic.publish("bad", letter.value().meta())).duplicate()).isFalse();
      }
    }

    assertThat(awaitDeadLetters(topic, 12))
        .filteredOn(letter -> letter.value().meta().eventId().equals("own"))
        .hasSize(4);
  }

  private static List<Message<DeadLetter>> awaitDeadLetters(DurableTopic<?> topic, int count) {
    return Wait.value(
        topic
            .deadLetters()
            .replay(Start.beginning())
            .following()
            .source()
            .take(count)
            .runWith(Sink.seq(), BUSES.system()));
  }

  @Test
  void aPostboxDeduplicatesForEachSenderWithoutDisclosingTheId() {
    DurableTopic<String> sealed = declare("notes.postbox");
    Postbox<String> own = keeper.postbox("notes", Codec.utf8());
    Postbox<String> other = shop.postbox("notes", Codec.utf8());
    List<Message<String>> received = new CopyOnWriteArrayList<>();
    Wait.value(own.receive(received::add).ready());
    Meta meta = Meta.none().eventId("secret");
    String largest = "x".repeat(Mailbox.MAX_MESSAGE_BYTES - meta.encoded().size());

    assertThat(
            Stream.of(other, other, own)
                .map(sender -> Wait.value(sender.send(keeper.id(), largest, meta)).duplicate()))
        .containsExactly(false, true, false);

    Wait.until("both have arrived", () -> received.size() >= 2);
    assertThat(received)
        .extracting(Message::from, Message::offset, Message::eventId)
        .containsExactly(tuple(shop.id(), 1L, "secret"), tuple(keeper.id(), 3L, "secret"));
    assertThat(Orders.messagesOf(keeper.topic(sealed.name(), Codec.bytes()).durable()))
        .map(Message::eventId)
        .hasSize(2)
        .allMatch(id -> id.matches("\\p{XDigit}{32}"));
  }
}
