package io.kaiku.netty.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.tls.PeerCertificate;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.security.KeyStore;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** TLS clients, built on the JDK's engine, that violate the libp2p TLS specification. */
class TlsHostileTest {
  private static final InstantSource CLOCK = InstantSource.system();
  private static final String[] ALPN = {"/yamux/1.0.0", "libp2p"};
  private static final char[] NO_PASSWORD = new char[0];

  private static Identity identity(long seed) {
    return Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
  }

  private static SSLEngine client(boolean certified, String version, String... protocols)
      throws Exception {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, NO_PASSWORD);
    if (certified) {
      PeerCertificate own = PeerCertificate.of(identity(1), "", new SecureRandom());
      store.setKeyEntry("own", own.key(), NO_PASSWORD, new X509Certificate[] {own.certificate()});
    }
    KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(store, NO_PASSWORD);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(
        keys.getKeyManagers(),
        new TrustManager[] {new PeerTrustManager(CLOCK)},
        new SecureRandom());
    SSLEngine engine = context.createSSLEngine();
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setProtocols(new String[] {version});
    parameters.setApplicationProtocols(protocols);
    engine.setSSLParameters(parameters);
    return engine;
  }

  /** Runs a handshake against {@link TlsProtocol}, and propagates the exception that it throws. */
  private static @Nullable HandshakeResult handshake(SSLEngine client)
      throws WireException, SSLException {
    Handshake server =
        new TlsProtocol(identity(2), "", CLOCK, new SecureRandom())
            .newHandshake(Role.RESPONDER, Optional.empty(), List.of("/yamux/1.0.0"));
    server.start(List.of());
    ByteBuffer fromServer = ByteBuffer.allocate(1 << 16).flip();
    client.beginHandshake();
    HandshakeResult secured = null;
    while (secured == null) {
      HandshakeStatus status = client.getHandshakeStatus();
      if (status == HandshakeStatus.NEED_TASK) {
        client.getDelegatedTask().run();
      } else if (status == HandshakeStatus.NEED_UNWRAP && fromServer.hasRemaining()) {
        client.unwrap(fromServer, ByteBuffer.allocate(1 << 15));
      } else if (status == HandshakeStatus.NEED_WRAP) {
        ByteBuffer fromClient = ByteBuffer.allocate(1 << 15);
        client.wrap(ByteBuffer.allocate(0), fromClient);
        List<Bytes> responses = new ArrayList<>();
        secured = server.receive(Unpooled.wrappedBuffer(fromClient.flip()), responses);
        fromServer.compact();
        responses.forEach(response -> fromServer.put(response.asByteBuffer()));
        fromServer.flip();
      } else {
        return null;
      }
    }
    return secured;
  }

  @Test
  void conformingClientIsAccepted() throws Exception {
    HandshakeResult secured = handshake(client(true, "TLSv1.3", ALPN));
    assertThat(secured.remotePeer()).isEqualTo(identity(1).peerId());
    assertThat(secured.muxer()).contains("/yamux/1.0.0");
  }

  @Test
  void olderVersionsAreRefused() throws Exception {
    SSLEngine old = client(true, "TLSv1.2", ALPN);
    assertThat(catchThrowableOfType(WireException.class, () -> handshake(old)).getMessage())
        .containsIgnoringCase("protocol");
  }

  @Test
  void clientWithoutACertificateIsRejected() throws Exception {
    SSLEngine anonymous = client(false, "TLSv1.3", ALPN);
    assertThat(catchThrowableOfType(WireException.class, () -> handshake(anonymous))).isNotNull();
  }

  @Test
  void clientWithoutASupportedAlpnIsRejected() throws Exception {
    for (String[] protocols : new String[][] {{}, {"h2"}}) {
      SSLEngine other = client(true, "TLSv1.3", protocols);
      assertThat(catchThrowableOfType(WireException.class, () -> handshake(other)).getMessage())
          .contains("no application protocol");
    }
  }
}
