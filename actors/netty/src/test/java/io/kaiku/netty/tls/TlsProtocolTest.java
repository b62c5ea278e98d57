package io.kaiku.netty.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TlsProtocolTest {
  private static final String YAMUX = "/yamux/1.0.0";
  private static final InstantSource CLOCK =
      InstantSource.fixed(Instant.parse("2026-01-01T00:00:00Z"));
  private static final Identity DIALER = identity(1);
  private static final Identity LISTENER = identity(2);

  private static Identity identity(long seed) {
    return Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
  }

  /** One side of a handshake, with its unsent output. */
  private static final class Side {
    final Handshake handshake;
    final List<Bytes> unsent = new ArrayList<>();
    ByteBuf unread = Unpooled.EMPTY_BUFFER;
    @Nullable HandshakeResult secured;

    Side(Identity identity, Role role, Optional<PeerId> expected, String... muxers) {
      var tls = new TlsProtocol(identity, "staging", CLOCK, new SecureRandom());
      handshake = tls.newHandshake(role, expected, List.of(muxers));
      handshake.start(unsent);
    }

    void receiveFrom(Side other, int piece) throws WireException {
      Bytes all = Bytes.join(other.unsent.toArray(Bytes[]::new));
      other.unsent.clear();
      for (int at = 0; at < all.size(); at += piece) {
        Bytes next = all.slice(at, Math.min(all.size(), at + piece));
        unread = Unpooled.wrappedBuffer(unread, Unpooled.wrappedBuffer(next.toArray()));
        secured = secured == null ? handshake.receive(unread, unsent) : secured;
      }
    }
  }

  private static void runHandshake(Side dialer, Side listener, int piece) throws WireException {
    while (!dialer.unsent.isEmpty() || !listener.unsent.isEmpty()) {
      listener.receiveFrom(dialer, piece);
      dialer.receiveFrom(listener, piece);
    }
  }

  private static void assertDelivered(Side from, Side to, Bytes text) throws WireException {
    ByteBuf sealed = Unpooled.buffer();
    SecureChannel channel = from.secured.channel();
    channel.seal(List.of(text.slice(0, 1), text.slice(1)), sealed);
    ByteBuf in = Unpooled.wrappedBuffer(to.unread, sealed);
    var received = new ArrayList<Bytes>();
    for (Bytes plain = to.secured.channel().open(in, new ArrayList<>());
        plain != null;
        plain = to.secured.channel().open(in, new ArrayList<>())) {
      received.add(plain);
    }
    to.unread = Unpooled.EMPTY_BUFFER;
    assertThat(Bytes.join(received.toArray(Bytes[]::new))).isEqualTo(text);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 7, 100_000})
  void handshakeAuthenticatesBothPeersAndSelectsTheMuxer(int piece) throws WireException {
    var dialer = new Side(DIALER, Role.INITIATOR, Optional.of(LISTENER.peerId()), "/a", YAMUX);
    var listener = new Side(LISTENER, Role.RESPONDER, Optional.empty(), YAMUX, "/b");
    runHandshake(dialer, listener, piece);

    assertThat(dialer.secured.remotePeer()).isEqualTo(LISTENER.peerId());
    assertThat(listener.secured.remotePeer()).isEqualTo(DIALER.peerId());
    assertThat(dialer.secured.muxer()).contains(YAMUX);
    assertThat(listener.secured.muxer()).contains(YAMUX);
    assertThat(listener.secured.network()).isEqualTo("staging");

    byte[] large = new byte[100_000];
    new SplittableRandom(1).nextBytes(large);
    for (int i = 0; i < 3; i++) {
      assertDelivered(dialer, listener, Bytes.wrap(large));
      assertDelivered(listener, dialer, Bytes.utf8("short"));
    }
  }

  @Test
  void theMuxerMayBeNegotiatedLater() throws WireException {
    var dialer = new Side(DIALER, Role.INITIATOR, Optional.empty(), "/a");
    var listener = new Side(LISTENER, Role.RESPONDER, Optional.empty(), "/b");
    runHandshake(dialer, listener, 1_000);

    assertThat(dialer.secured.muxer()).isEmpty();
    assertThat(listener.secured.muxer()).isEmpty();
  }

  @Test
  void dialerAbortsOnAnUnexpectedPeer() {
    var dialer = new Side(DIALER, Role.INITIATOR, Optional.of(DIALER.peerId()), YAMUX);
    var listener = new Side(LISTENER, Role.RESPONDER, Optional.empty(), YAMUX);

    var refused =
        catchThrowableOfType(UnexpectedPeer.class, () -> runHandshake(dialer, listener, 100_000));
    assertThat(refused.actual()).isEqualTo(LISTENER.peerId());
    assertThatThrownBy(() -> listener.receiveFrom(dialer, 100_000))
        .isInstanceOf(WireException.class);
    assertThat(listener.secured).isNull();
  }
}
