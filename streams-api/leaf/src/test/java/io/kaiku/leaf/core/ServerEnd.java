package io.kaiku.leaf.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/** The uplink server's side of Noise, above which a test writes any bytes that it likes. */
public final class ServerEnd {
  public static final Identity IDENTITY = Identity.ed25519(Bytes.utf8("g".repeat(32)));
  public static final int SYN = 1;

  private final ConnectionUpgrade upgrade;
  private SecureChannel channel;

  public ServerEnd() {
    var noise = new NoiseProtocol(IDENTITY, "", new ChaChaPoly(), new SplittableRandom(1));
    upgrade =
        new ConnectionUpgrade(
            new ConnectionUpgrade.Offer(List.of(noise), List.of("/yamux/1.0.0")),
            Role.RESPONDER,
            Optional.empty());
    upgrade.start(new ArrayList<>());
  }

  /** Returns a Data frame of Yamux. */
  public static Bytes data(int flags, int stream, Bytes payload) {
    var header = ByteBuffer.allocate(12).putInt(flags).putInt(stream).putInt(payload.size());
    return Bytes.wrap(header.array()).concat(payload);
  }

  /** Returns the lines with which a side of multistream-select agrees to a protocol. */
  public static Bytes negotiation(String protocol) {
    return Bytes.utf8(
        "\023/multistream/1.0.0\n" + (char) (protocol.length() + 1) + protocol + "\n");
  }

  /** Adds the replies of the handshake and the decrypted records to two lists. */
  public void receive(Bytes chunk, List<Bytes> replies, List<Bytes> plaintext)
      throws WireException {
    ByteBuf in = Unpooled.wrappedBuffer(chunk.toArray());
    if (channel == null) {
      ConnectionUpgrade.Upgraded upgraded = upgrade.receive(in, replies);
      channel = upgraded == null ? null : upgraded.secured().channel();
    }
    while (channel != null && in.isReadable()) {
      Optional.ofNullable(channel.open(in, replies)).ifPresent(plaintext::add);
    }
  }

  public Bytes seal(Bytes plaintext) throws WireException {
    ByteBuf sealed = Unpooled.buffer();
    channel.seal(List.of(plaintext), sealed);
    return Bytes.wrap(ByteBufUtil.getBytes(sealed));
  }
}
