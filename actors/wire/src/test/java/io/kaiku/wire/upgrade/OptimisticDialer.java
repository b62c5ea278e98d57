package io.kaiku.wire.upgrade;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** A dialer that, like rust-libp2p, sends data without waiting for its proposals to be accepted. */
final class OptimisticDialer {
  private static final int ECHO = 20 + 8;

  private final Handshake handshake;

  OptimisticDialer(Identity identity, PeerId listener) {
    handshake =
        UpgradeDriver.noise(identity)
            .newHandshake(Role.INITIATOR, Optional.of(listener), List.of());
  }

  Bytes first() {
    List<Bytes> out = new ArrayList<>();
    out.add(Bytes.fromHex("13").concat(Bytes.utf8("/multistream/1.0.0\n")));
    out.add(Bytes.fromHex("07").concat(Bytes.utf8("/noise\n")));
    handshake.start(out);
    return Bytes.join(out.toArray(Bytes[]::new));
  }

  /** Returns the third handshake message, followed by one encrypted record for each text. */
  Bytes last(List<Bytes> texts, Bytes response) throws WireException {
    List<Bytes> out = new ArrayList<>();
    ByteBuf in = Unpooled.wrappedBuffer(response.slice(ECHO).toArray());
    HandshakeResult secured = handshake.receive(in, out);
    ByteBuf records = Unpooled.buffer();
    for (Bytes text : texts) {
      secured.channel().seal(List.of(text), records);
    }
    out.add(Bytes.copyOf(records.nioBuffer()));
    return Bytes.join(out.toArray(Bytes[]::new));
  }
}
