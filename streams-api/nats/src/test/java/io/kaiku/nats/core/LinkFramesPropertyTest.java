package io.kaiku.nats.core;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.nats.proto.Wire;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LinkFramesPropertyTest {
  private static Wire.Frame randomFrame(SplittableRandom random) {
    var frame = Wire.Frame.newBuilder();
    var message =
        Wire.Message.newBuilder()
            .setSubject("orders." + random.nextInt(9))
            .setReply("_R_.token")
            .setPayload(
                ByteString.copyFrom(
                    new byte[random.nextInt(50) == 0 ? ProtocolParser.MAX_PAYLOAD_BYTES : 3]));
    return (switch (random.nextInt(4)) {
          case 0 -> frame.setAdded(Wire.Interest.newBuilder().setPattern("orders.*").setQueue("q"));
          case 1 -> frame.setRequest(message.addQueues("q"));
          case 2 -> frame.setReply(message);
          default -> frame.setPing(true);
        })
        .build();
  }

  @Test
  void framesSurviveAnyBatching() {
    SeedRunner.each(
        20,
        seed -> {
          var random = new SplittableRandom(seed);
          List<Wire.Frame> frames = Stream.generate(() -> randomFrame(random)).limit(200).toList();
          Queue<Wire.Frame> unsent = new ArrayDeque<>(frames);
          List<Wire.Frame> received = new ArrayList<>();
          while (!unsent.isEmpty()) {
            received.addAll(LinkFrames.decode(LinkFrames.encode(unsent.remove(), unsent)));
          }
          assertThat(received.equals(frames)).isTrue();
        });
  }

  @Test
  void noDamageYieldsASubjectThatWouldCorruptAClientsInput() {
    var refused = new AtomicInteger();
    SeedRunner.each(
        2_000,
        seed -> {
          var random = new SplittableRandom(seed);
          byte[] bytes = LinkFrames.encode(randomFrame(random), new ArrayDeque<>()).toArray();
          bytes[random.nextInt(Math.min(bytes.length, 40))] = (byte) random.nextInt(64);
          try {
            for (Wire.Frame frame : LinkFrames.decode(Bytes.wrap(bytes))) {
              for (Wire.Message message : List.of(frame.getRequest(), frame.getReply())) {
                assertThat(message.getSubject() + message.getReply())
                    .doesNotContainPattern("[\\x00-\\x20*>]");
              }
            }
          } catch (MalformedException e) {
            refused.incrementAndGet();
          }
        });
    assertThat(refused).hasPositiveValue();
  }
}
