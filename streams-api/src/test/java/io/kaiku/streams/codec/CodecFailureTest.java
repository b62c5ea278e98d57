package io.kaiku.streams.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.StringValue;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Each failure of a codec names its own cause, and the side that can remove it. */
class CodecFailureTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final EventBus BUS = BUSES.start("eu", "");
  private static final Box LARGE = new Box("x".repeat(2_000));
  private static final Codec<Box> KRYO =
      Codec.kryo(Box.class).register(Box.class, ArrayList.class).maxBytes(1_000).build();

  record Box(Object content) {}

  private static Throwable failureOf(CompletionStage<?> stage) {
    return ApiFutures.cause(Wait.value(stage.handle((value, failure) -> failure)));
  }

  @Test
  void aPublisherIsNotAdvisedToChangeTheSubscribers() {
    List<Object> cycle = new ArrayList<>();
    cycle.add(new Box(cycle));
    EventTopic<Box> topic = BUS.topic("boxes", KRYO);

    Map.of(
            "maxBytes, which is 1000",
            topic.publish(LARGE),
            "cycle",
            topic.publish(new Box(cycle)),
            "not registered: java.time.Duration",
            topic.publish(new Box(Duration.ZERO)),
            "field content",
            BUS.topic("boxes", Codec.json(Box.class)).publish(new Box(new Object())))
        .forEach(
            (cause, stage) ->
                assertThat(failureOf(stage))
                    .hasMessageContainingAll(cause, "not published")
                    .hasMessageNotContaining("same codec"));
  }

  @Test
  void aCallNamesTheSideThatCannotEncode() {
    RequestTopic<Box, Box> topic = BUS.requests("boxes", KRYO, KRYO);
    topic.respond(request -> LARGE);

    assertThat(failureOf(topic.request(LARGE)))
        .hasMessageContainingAll("request cannot be encoded", "maxBytes");
    assertThat(failureOf(topic.request(new Box(""), Duration.ofMinutes(1))))
        .hasMessageContaining("cannot encode its response");
  }

  @Test
  void aDecoderGivesTheReasonOfItsLibrary() {
    Bytes damaged = Bytes.wrap(new byte[] {0x7a, 5, -1});

    Map.of(
            "unregistered class ID",
            KRYO,
            "ended unexpectedly",
            Codec.protobuf(StringValue.class),
            "not valid JSON",
            Codec.json(Box.class),
            "not UTF-8",
            Codec.utf8())
        .forEach(
            (cause, codec) ->
                assertThatThrownBy(() -> codec.decode(damaged)).hasMessageContaining(cause));
  }
}
