package io.kaiku.netty.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Role;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.upgrade.ConnectionUpgrade.Upgraded;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** A security protocol may have something to say after its handshake, as TLS to a KeyUpdate. */
class PostHandshakeMessageTest {
  private static final Multiaddr HERE = Multiaddr.of("/memory/1");

  @Test
  void whatItAnswersIsSentBeforeAnythingElse() {
    Identity identity = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
    EmbeddedChannel channel = new EmbeddedChannel();
    EventLoopContext context =
        new EventLoopContext(
            identity,
            "",
            NettyConfig.defaults(),
            TransportObserver.NONE,
            new FairMemoryBudget(1 << 24));
    RawConnection pipe =
        new RawConnection(
            channel, context, "test", Direction.INBOUND, Role.RESPONDER, HERE, HERE, false);
    HandshakeResult secured =
        new HandshakeResult(
            identity.peerId(), identity.publicKey(), new Updating(), Optional.empty(), "");
    Upgraded upgraded = new Upgraded(secured, "/test", EventLoopContext.YAMUX, Bytes.EMPTY);
    ConnectionCounters traffic = new ConnectionCounters();
    MuxedConnection connection = new MuxedConnection(pipe, pipe.facts(upgraded), traffic);
    YamuxMuxer muxer = new YamuxMuxer(pipe, upgraded.secured().channel(), traffic, connection);
    connection.over(muxer);
    channel.pipeline().addLast(muxer);
    muxer.begin(Bytes.EMPTY, Unpooled.EMPTY_BUFFER);

    var unused = connection.ping();
    channel.writeInbound(Unpooled.copiedBuffer(new byte[] {'U'}));

    ByteBuf first = channel.readOutbound();
    assertThat(first.readByte()).isEqualTo((byte) 'K');
    first.release();
    channel.finishAndReleaseAll();
  }

  /** Plain text, but for one byte that asks for another. */
  private static final class Updating implements SecureChannel {
    @Override
    public int maxPlaintext() {
      return 65_519;
    }

    @Override
    public int sealedSize(int plaintext) {
      return plaintext;
    }

    @Override
    public void seal(List<Bytes> plaintext, ByteBuf target) {
      plaintext.forEach(part -> target.writeBytes(part.toArray()));
    }

    @Override
    public Bytes open(ByteBuf ciphertext, List<Bytes> out) {
      if (!ciphertext.isReadable()) {
        return null;
      }
      ciphertext.skipBytes(ciphertext.readableBytes());
      out.add(Bytes.utf8("K"));
      return Bytes.EMPTY;
    }
  }
}
