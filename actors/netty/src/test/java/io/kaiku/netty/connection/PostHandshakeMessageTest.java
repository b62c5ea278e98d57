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

/**
 * A security protocol may need to respond to a message after its handshake, as TLS does to a
 * KeyUpdate.
 */
class PostHandshakeMessageTest {
  private static final Multiaddr ADDRESS = Multiaddr.of("/memory/1");

  @Test
  void responseIsSentBeforeApplicationData() {
    Identity identity = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
    EmbeddedChannel channel = new EmbeddedChannel();
    SharedConnectionState context =
        new SharedConnectionState(
            identity,
            "",
            NettyConfig.defaults(),
            TransportObserver.NONE,
            new FairMemoryBudget(1 << 24));
    RawConnection raw =
        new RawConnection(
            channel, context, "test", Direction.INBOUND, Role.RESPONDER, ADDRESS, ADDRESS, false);
    HandshakeResult secured =
        new HandshakeResult(
            identity.peerId(), identity.publicKey(), new KeyUpdateChannel(), Optional.empty(), "");
    Upgraded upgraded = new Upgraded(secured, "/test", SharedConnectionState.YAMUX, Bytes.EMPTY);
    ConnectionCounters counters = new ConnectionCounters();
    MuxedConnection connection = new MuxedConnection(raw, raw.facts(upgraded), counters);
    YamuxMuxer muxer = new YamuxMuxer(raw, upgraded.secured().channel(), counters, connection);
    connection.setMuxer(muxer);
    channel.pipeline().addLast(muxer);
    muxer.start(Bytes.EMPTY, Unpooled.EMPTY_BUFFER);

    var unused = connection.ping();
    channel.writeInbound(Unpooled.copiedBuffer(new byte[] {'U'}));

    ByteBuf first = channel.readOutbound();
    assertThat(first.readByte()).isEqualTo((byte) 'K');
    first.release();
    channel.finishAndReleaseAll();
  }

  /** A plaintext channel that responds to any input with the control byte 'K'. */
  private static final class KeyUpdateChannel implements SecureChannel {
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
