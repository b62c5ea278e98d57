package io.kaiku.netty.websocket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.WireException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.Queue;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Client frames in hexadecimal use an all-zero mask, which leaves the payload unchanged. */
class WebSocketFrameCodecTest {
  private final EmbeddedChannel client = new EmbeddedChannel(new WebSocketFrameCodec(true));
  private final EmbeddedChannel server = new EmbeddedChannel(new WebSocketFrameCodec(false));

  @ParameterizedTest
  @ValueSource(ints = {1, 7, 125, 126, 127, 65_535, 65_536, 300_001})
  void payloadSurvivesArbitrarySplits(int size) {
    Random random = new Random(size);
    byte[] sent = new byte[size];
    random.nextBytes(sent);
    assertThat(transfer(client, server, sent, random)).isEqualTo(sent);
    assertThat(transfer(server, client, sent, random)).isEqualTo(sent);
  }

  /** The codec does not buffer a frame until it is complete. */
  @Test
  void partialFrameIsForwardedImmediately() {
    receive("82ff7fffffffffffffff00000000" + "0102");
    receive("03");
    assertThat(drain(server)).containsExactly(1, 2, 3);
  }

  @Test
  void controlFramesMayInterleaveFragments() {
    receive("028100000000" + "01" + "898100000000" + "aa" + "008100000000" + "02");
    receive("808000000000" + "828100000000" + "03");
    assertThat(drain(server)).containsExactly(1, 2, 3);
    assertThat(ByteBufUtil.hexDump(drain(server.outboundMessages()))).isEqualTo("8a01aa");
  }

  @Test
  void closeFrameIsEchoedOnce() {
    receive("888200000000" + "03e8" + "828100000000" + "01");
    assertThat(server.isOpen()).isFalse();
    assertThat(drain(server)).isEmpty();
    assertThat(ByteBufUtil.hexDump(drain(server.outboundMessages()))).isEqualTo("880203e8");
  }

  @ParameterizedTest
  @CsvSource({
    "8201aa, 1002, a frame is not masked",
    "818100000000aa, 1003, text frames",
    "838100000000aa, 1002, unknown opcode 3",
    "c28100000000aa, 1002, unknown opcode 66",
    "808100000000aa, 1002, out of order",
    "028100000000aa828100000000aa, 1002, out of order",
    "098100000000aa, 1002, control frame",
    "89fe007e00000000, 1002, control frame",
    "82ffffffffffffffffff00000000, 1002, negative length",
  })
  void invalidFrameClosesWithItsStatus(String frames, int status, String message) {
    assertThatThrownBy(() -> receive(frames))
        .isInstanceOf(WireException.class)
        .hasMessageContaining(message);
    assertThat(ByteBufUtil.hexDump(drain(server.outboundMessages())))
        .isEqualTo("8802" + Bytes.wrap(new byte[] {(byte) (status >> 8), (byte) status}).hex());
  }

  private void receive(String hex) {
    server.writeInbound(Unpooled.wrappedBuffer(Bytes.fromHex(hex).toArray()));
  }

  private static byte[] transfer(
      EmbeddedChannel from, EmbeddedChannel to, byte[] sent, Random random) {
    from.writeOutbound(Unpooled.copiedBuffer(sent));
    ByteBuf wire = Unpooled.wrappedBuffer(drain(from.outboundMessages()));
    while (wire.isReadable()) {
      int size = 1 + random.nextInt(wire.readableBytes());
      to.writeInbound(Unpooled.copiedBuffer(wire.readSlice(size)));
    }
    return drain(to);
  }

  private static byte[] drain(EmbeddedChannel channel) {
    return drain(channel.inboundMessages());
  }

  private static byte[] drain(Queue<Object> messages) {
    ByteBuf all = Unpooled.buffer();
    for (Object next = messages.poll(); next != null; next = messages.poll()) {
      ByteBuf part = (ByteBuf) next;
      all.writeBytes(part);
      part.release();
    }
    return ByteBufUtil.getBytes(all);
  }
}
