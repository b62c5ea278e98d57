package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The bytes of RFC 1928 and RFC 1929, in hexadecimal. */
class Socks5HandshakeTest {
  private static final String GREETING = "05020002";
  private static final String REQUEST = "05010003" + "03612e62" + "0fa1";

  private final EmbeddedChannel channel = new EmbeddedChannel();
  private final List<String> events = new ArrayList<>();

  @BeforeEach
  void connect() {
    var proxy =
        new ProxyUrl(new InetSocketAddress(InetAddress.getLoopbackAddress(), 1), Optional.empty());
    channel.freezeTime();
    channel
        .pipeline()
        .addLast(
            new Socks5Handshake(
                proxy,
                new ProxyUrl.Credentials(Bytes.utf8("u"), Bytes.utf8("pw")),
                InetSocketAddress.createUnresolved("a.b", 4001),
                new TimeoutConfig(5_000, 60_000, 1, 1, 1)),
            new Recorder())
        .fireChannelActive();
  }

  @AfterEach
  void close() {
    channel.finishAndReleaseAll();
  }

  @ParameterizedTest
  @ValueSource(strings = {"0100000000", "0400000000000000000000000000000001", "0300", "03026162"})
  void repliesMayArriveByteByByte(String boundAddress) {
    String replies = "0502" + "0100" + "050000" + boundAddress + "0000";
    for (int at = 0; at < replies.length(); at += 2) {
      assertThat(events).isEmpty();
      receive(replies.substring(at, at + 2));
    }
    assertThat(sent()).isEqualTo(GREETING + "010175027077" + REQUEST);
    assertThat(events).containsExactly("active");
  }

  @Test
  void bytesAfterTheReplyBelongToTheTarget() {
    receive("0500" + "05000001000000000000" + "ca");
    receive("fe");
    advance(60_000);

    assertThat(sent()).isEqualTo(GREETING + REQUEST);
    assertThat(events).containsExactly("active", "ca", "fe");
  }

  @ParameterizedTest
  @CsvSource({
    "485454502f312e3120343030,      does not speak SOCKS5",
    "05ff,                          accepts neither",
    "0501,                          accepts neither",
    "05020101,                      requires a password",
    "05000505,                      reports: connection refused",
    "050005f00001000000000000,      reports: error 0xf0",
    "05000400,                      malformed reply",
    "05000500000900,                malformed reply"
  })
  void aFailureIsReportedOnceAndIsFinal(String replies, String problem) {
    receive(replies);
    receive("05000001000000000000" + "cafe");
    advance(60_000);
    channel.pipeline().fireChannelInactive();

    assertThat(events).singleElement().asString().contains(problem);
  }

  @Test
  void theProxyMayCloseTheConnection() {
    receive("0500" + "050000");
    channel.pipeline().fireChannelInactive();
    assertThat(events).singleElement().asString().endsWith("closed the connection");
  }

  @Test
  void aSilentProxyGetsTheConnectTimeout() {
    advance(5_000);
    assertThat(events).singleElement().asString().contains("did not respond within 5000 ms");
  }

  @Test
  void reachingTheTargetMayTakeLonger() {
    receive("0500");
    advance(59_999);
    assertThat(events).isEmpty();
    advance(1);
    assertThat(events).singleElement().asString().contains("did not reach the host");
  }

  private void receive(String hex) {
    channel.writeInbound(Unpooled.wrappedBuffer(ByteBufUtil.decodeHexDump(hex)));
  }

  private void advance(long millis) {
    channel.advanceTimeBy(millis, TimeUnit.MILLISECONDS);
    channel.runPendingTasks();
  }

  private String sent() {
    var hex = new StringBuilder();
    for (ByteBuf next = channel.readOutbound(); next != null; next = channel.readOutbound()) {
      hex.append(ByteBufUtil.hexDump(next));
      next.release();
    }
    return hex.toString();
  }

  private final class Recorder extends SimpleChannelInboundHandler<ByteBuf> {
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      events.add("active");
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, ByteBuf bytes) {
      events.add(ByteBufUtil.hexDump(bytes));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      events.add(cause.toString());
    }
  }
}
