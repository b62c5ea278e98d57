package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Int32Value;
import com.google.protobuf.StringValue;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import java.net.URI;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class ContentTypeTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  private final EventBus bus = BUSES.start("", "");

  /** Publishes an event with one codec, and returns the message or the error that another gives. */
  @SuppressWarnings("try") // The consumer only has to run.
  private <T> Object receive(Codec<T> writer, T event, Meta meta, Codec<?> reader) {
    var result = new CompletableFuture<Object>();
    try (var unused =
        bus.topic("t", reader)
            .consumer()
            .onUnreadable(unreadable -> result.complete(unreadable.why().getMessage()))
            .start(result::complete)) {
      Wait.value(bus.topic("t", writer).publish(event, meta));
      return Wait.value(result);
    }
  }

  @Test
  void protobufCarriesItsMessageNameAndRefusesAnother() {
    Codec<StringValue> text = Codec.protobuf(StringValue.class);

    assertThat(receive(text, StringValue.of("a"), Meta.none(), text))
        .satisfies(
            received -> {
              Message<?> message = (Message<?>) received;
              assertThat(message.value()).isEqualTo(StringValue.of("a"));
              assertThat(message.headers())
                  .isEqualTo(
                      Map.of(
                          "content-type",
                          "application/protobuf; proto=google.protobuf.StringValue"));
            });
    assertThat(receive(text, StringValue.of("a"), Meta.none(), Codec.protobuf(Int32Value.class)))
        .asString()
        .contains(
            "written as application/protobuf; proto=google.protobuf.StringValue, but is read as"
                + " application/protobuf; proto=google.protobuf.Int32Value");
    assertThat(receive(text, StringValue.of("a"), Meta.none(), Codec.json(String.class)))
        .asString()
        .contains("but is read as application/json");
  }

  @Test
  void anApplicationsProtobufCodecMayUseAnotherNameForTheFormat() {
    assertThat(
            receive(
                named("application/vnd.google.protobuf"),
                Bytes.utf8("a"),
                Meta.none(),
                named("application/protobuf")))
        .isInstanceOf(Message.class);
  }

  private static Codec<Bytes> named(String contentType) {
    return new Codec<>() {
      @Override
      public String contentType() {
        return contentType;
      }

      @Override
      public Bytes encode(Bytes event) {
        return event;
      }

      @Override
      public Bytes decode(Bytes bytes) {
        return bytes;
      }
    };
  }

  @Test
  void textAndBytesAreReadByWhicheverCodecCan() {
    assertThat(receive(Codec.utf8(), "7", Meta.none(), Codec.json(Integer.class)))
        .isInstanceOf(Message.class);
    assertThat(receive(Codec.bytes(), Bytes.EMPTY, Meta.none(), Codec.protobuf(Int32Value.class)))
        .matches(received -> ((Message<?>) received).headers().isEmpty());
  }

  @Test
  void theHeaderDoesNotTakeRoomFromThePayload() {
    var result = new CompletableFuture<Message<String>>();
    EventTopic<String> small =
        bus.topic("small", Codec.utf8(), TopicRules.signed().withMaxBytes(10));
    small.consumer().start(result::complete);

    Wait.value(small.publish("0123456789"));
    assertThat(Wait.value(result).headers()).isEmpty();
  }

  @Test
  void cloudEventAttributesTravelAsHeaders() {
    CloudEventAttributes placed =
        CloudEventAttributes.of("42", URI.create("/shop"), "order.placed")
            .withTime(Instant.EPOCH)
            .with("tenant", "acme");

    assertThat(receive(Codec.utf8(), "", Meta.none().cloudEvent(placed), Codec.utf8()))
        .satisfies(
            received -> {
              Message<?> message = (Message<?>) received;
              assertThat(message.cloudEvent()).contains(placed);
              assertThat(message.headers())
                  .containsEntry("ce-specversion", "1.0")
                  .containsEntry("ce-time", "1970-01-01T00:00:00Z");
            });
    assertThat(CloudEventAttributes.from(Map.of("ce-id", "1"))).isEmpty();
    assertThatThrownBy(() -> placed.with("Tenant-Id", "x"))
        .isInstanceOf(KaikuException.Misconfigured.class);
  }
}
