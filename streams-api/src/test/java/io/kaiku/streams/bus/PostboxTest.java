package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PostboxTest {
  @AutoClose private final TestBuses buses = new TestBuses();

  @TempDir private Path directory;
  private EventBus keeper;

  @BeforeEach
  void startKeeper() {
    keeper =
        buses.start(
            "eu",
            homeOf("keeper")
                + "durable { keep = [notes.postbox], topic.max-events-per-publisher = 200 }\n");
  }

  @AfterEach
  void stop() {
    buses.stopAll();
  }

  private String homeOf(String name) {
    return "node.data-folder = "
        + ConfigUtil.quoteString(directory.resolve(name).toString())
        + "\n";
  }

  private EventBus start(String name) {
    return buses.start("eu", homeOf(name), keeper);
  }

  private static Postbox<String> notes(EventBus bus) {
    return bus.postbox("notes", Codec.utf8());
  }

  /** Lets a peer leave its key, stops it, and returns its ID. */
  private String register(String name) {
    try (EventBus bus = start(name)) {
      Wait.value(notes(bus).receive(message -> {}).ready());
      return bus.id();
    }
  }

  @Test
  void aRecipientThatWouldLoseItsKeyCannotReceive() {
    Postbox<String> notes = notes(buses.start("eu", "", keeper));

    assertThatThrownBy(() -> notes.receive(message -> {}))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContainingAll("a new PeerId at each start", "key file");
  }

  @Test
  void messagesWaitEncryptedUntilTheirRecipientReturns() throws IOException {
    String first = register("first");
    String second = register("second");
    EventBus sender = start("sender");
    Postbox<String> box = notes(sender);
    List<String> sent = IntStream.range(0, 100).mapToObj(i -> "confidential " + i).toList();
    sent.stream()
        .map(text -> box.send(first, text, Meta.key(text).header("confidential", "yes")))
        .toList()
        .forEach(Wait::value);
    Wait.value(box.send(second, "confidential, too"));
    sender.close();
    keeper.close();
    try (Stream<Path> files = Files.walk(directory.resolve("keeper"))) {
      assertThat(files.filter(Files::isRegularFile))
          .noneSatisfy(
              file ->
                  assertThat(Files.readString(file, StandardCharsets.ISO_8859_1))
                      .contains("confidential"));
    }
    startKeeper();
    assertThat(
            Wait.value(keeper.topic("notes.postbox", Codec.bytes()).durable().status())
                .subscriptions()
                .stream()
                .map(LogStatus.Subscription::lag))
        .containsExactlyInAnyOrder(100L, 1L);

    List<Message<String>> received = new CopyOnWriteArrayList<>();
    notes(start("first")).receive(received::add);

    Wait.until("all messages have arrived", () -> received.size() >= sent.size());
    assertThat(received).map(Message::value).isEqualTo(sent);
    assertThat(received)
        .allMatch(
            message ->
                message.from().equals(sender.id())
                    && message.key().equals(message.value())
                    && message
                        .headers()
                        .equals(
                            Map.of(
                                "confidential",
                                "yes",
                                "content-type",
                                Codec.utf8().contentType())));
  }

  @Test
  void otherPeersCanNeitherReadNorChangeAMailbox() {
    String recipient = register("recipient");
    EventBus stranger = start("stranger");
    Wait.value(notes(stranger).send(recipient, "hello"));
    DurableTopic<Bytes> raw = stranger.topic("notes.postbox", Codec.bytes()).durable();

    assertThat(Orders.valuesOf(raw.replay(Start.beginning()))).isEmpty();
    assertThat(
            Stream.of(
                raw.consumer(recipient).start(message -> {}).ended(),
                raw.resetSubscription(recipient, Start.now()),
                raw.deleteSubscription(recipient),
                raw.createSubscription(keeper.id(), Start.now()),
                raw.status()))
        .allSatisfy(
            stage -> assertThat(Orders.failureOf(stage)).hasMessageContaining("access list"));
  }

  @Test
  void aCopiedCiphertextAndAnUndecodableMessageBecomeDeadLetters() {
    EventBus recipient = start("recipient");
    Postbox<Integer> numbers = recipient.postbox("notes", Codec.json(Integer.class));
    List<Integer> received = new CopyOnWriteArrayList<>();
    Wait.value(numbers.receive(5, message -> received.add(message.value())).ready());
    Postbox<String> box = notes(start("sender"));
    Wait.value(box.send(recipient.id(), "1"));
    DurableTopic<Bytes> raw = recipient.topic("notes.postbox", Codec.bytes()).durable();

    Wait.value(raw.publish(Orders.valuesOf(raw.replay(Start.beginning())).getFirst()));
    Wait.value(box.send(recipient.id(), "two"));

    var letters =
        numbers
            .deadLetters()
            .following()
            .source()
            .map(Message::value)
            .take(2)
            .runWith(Sink.seq(), buses.system());
    assertThat(Wait.value(letters))
        .satisfiesExactlyInAnyOrder(
            copy -> assertThat(copy.reason()).startsWith("it cannot be decrypted"),
            undecodable ->
                assertThat(undecodable)
                    .matches(
                        letter ->
                            letter.bytes().utf8().equals("two")
                                && !letter.reason().contains("'two'")));
    assertThat(received).containsExactly(1);
  }

  @Test
  void aSenderHasAQuotaThatDoesNotAffectOthers() {
    String recipient = register("recipient");
    Postbox<String> flood = notes(start("flooder"));
    String largest = "x".repeat(64 << 10);
    IntStream.range(0, 200)
        .mapToObj(i -> flood.send(recipient, i == 0 ? largest : ""))
        .toList()
        .forEach(Wait::value);

    assertThat(Orders.failureOf(flood.send(recipient, "one more"))).hasMessageContaining("quota");
    assertThat(Orders.failureOf(flood.send(recipient, largest + "x")))
        .isInstanceOf(KaikuException.PublishRefused.class);
    Wait.value(notes(start("friend")).send(recipient, "hello"));
  }

  @Test
  void aRecipientMustHaveLeftItsKey() {
    EventBus recipient = start("recipient");
    Wait.value(notes(recipient).receive(message -> {}).ready());
    Wait.value(notes(recipient).unregister());

    assertThat(Orders.failureOf(notes(keeper).send(recipient.id(), "hello")))
        .isInstanceOf(DurableException.NotStored.class)
        .hasMessageContaining("first receive");
    assertThatThrownBy(() -> notes(keeper).send("nobody", "hello"))
        .hasMessageContaining("neither a PeerId nor a name");
  }
}
