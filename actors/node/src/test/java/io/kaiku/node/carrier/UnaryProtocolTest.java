package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.StubConnection;
import java.util.List;
import org.junit.jupiter.api.Test;

class UnaryProtocolTest {

  private static final List<Bytes> ONE_FRAME = List.of(Bytes.utf8("text"));

  private final StubConnection connection = StubConnection.from(Keys.of(1));
  private final UnaryProtocol<String> protocol =
      UnaryProtocol.of("/text", 10, Bytes::utf8, (from, message) -> message.utf8());

  @Test
  void streamThatEndsWithoutAMessageIsMalformedByDefault() {
    assertThatThrownBy(() -> protocol.readQuestion(connection, List.of()))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> protocol.readAnswer(connection, List.of()))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void responsesCanHaveTheirOwnLimitAndDecoder() throws MalformedException {
    protocol.responses(20, (from, message) -> "response " + message.utf8());

    assertThat(protocol.question()).isEqualTo(Requests.Frames.one(10));
    assertThat(protocol.answer("text")).isEqualTo(Requests.Frames.one(20));
    assertThat(protocol.readQuestion(connection, ONE_FRAME)).isEqualTo("text");
    assertThat(protocol.readAnswer(connection, ONE_FRAME)).isEqualTo("response text");
  }

  @Test
  void emptyResponseIsEncodedAsNoFrame() throws MalformedException {
    protocol.emptyResponse("none", "notify"::equals);

    assertThat(protocol.encode("text")).isEqualTo(ONE_FRAME);
    assertThat(protocol.encode("none")).isEmpty();
    assertThat(protocol.readAnswer(connection, List.of())).isEqualTo("none");
    assertThat(protocol.answer("notify")).isEqualTo(Requests.Frames.NONE);
    assertThat(protocol.answer("text")).isEqualTo(Requests.Frames.one(10));
  }
}
