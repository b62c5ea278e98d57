package io.kaiku.netty.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.tls.PeerCertificate;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * TLS implementations distribute handshake messages over records differently: BoringSSL puts a
 * whole flight into one record, and Go gives each message its own. The remote peer in these tests
 * is the JDK's engine, whose record size can be limited so that Finished arrives in a later record
 * than Certificate.
 */
class TlsRecordLayoutTest {
  private static final String YAMUX = "/yamux/1.0.0";
  private static final InstantSource CLOCK = InstantSource.system();
  private static final int SMALL_RECORDS = 64;

  private final TlsProtocol tls = new TlsProtocol(identity(1), "", CLOCK, new SecureRandom());

  @ParameterizedTest
  @CsvSource({"RESPONDER,64", "RESPONDER,16000", "INITIATOR,16000"})
  void handshakeCompletesWithoutApplicationData(Role role, int recordSize) throws Exception {
    Session session = new Session(role, recordSize);

    session.receive(session.runUntilRemoteIsDone());

    assertThat(session.secured).isNotNull();
    assertThat(session.secured.remotePeer()).isEqualTo(identity(2).peerId());
  }

  @ParameterizedTest
  @CsvSource({"RESPONDER,64", "RESPONDER,16000", "INITIATOR,16000"})
  void dataDirectlyAfterTheHandshakeIsDelivered(Role role, int recordSize) throws Exception {
    Session session = new Session(role, recordSize);

    Bytes lastFlight = session.runUntilRemoteIsDone();
    session.receive(
        Bytes.join(lastFlight, session.sealRemotely("1st"), session.sealRemotely("2nd")));

    assertThat(session.plaintext.toString()).isEqualTo("1st2nd");
  }

  /** The longest ciphertext that RFC 8446, 5.2 allows has 2^14 + 256 bytes. */
  @ParameterizedTest
  @ValueSource(ints = {1, 100, 1 << 14, (1 << 14) + 256})
  void forgedRecordIsRejectedAtOnce(int length) throws Exception {
    Session session = new Session(Role.RESPONDER, SMALL_RECORDS);
    session.receive(session.runUntilRemoteIsDone().concat(session.sealRemotely("1st")));
    ByteBuffer forged = ByteBuffer.allocate(5 + length);
    forged.put((byte) 23).putShort((short) 0x0303).putShort((short) length);

    assertThatThrownBy(() -> session.receive(Bytes.wrap(forged.array())))
        .isInstanceOfSatisfying(
            WireException.class,
            e -> assertThat(e.fault()).isEqualTo(WireException.Fault.FORGED_RECORD));
  }

  @Test
  void closeNotifyIsAcceptedAndLaterRecordsAreIgnored() throws Exception {
    Session session = new Session(Role.RESPONDER, SMALL_RECORDS);
    session.receive(session.runUntilRemoteIsDone().concat(session.sealRemotely("1st")));
    Bytes early = session.sealRemotely("2nd");
    session.remote.closeOutbound();

    session.receive(Bytes.join(early, session.sealRemotely(""), early));

    assertThat(session.plaintext.toString()).isEqualTo("1st2nd");
  }

  private static Identity identity(long seed) {
    return Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
  }

  /** One connection between {@link TlsProtocol} and the JDK's engine. */
  private final class Session {
    final SSLEngine remote;
    final Handshake handshake;
    final List<Bytes> toRemote = new ArrayList<>();
    final StringBuilder plaintext = new StringBuilder();
    @Nullable HandshakeResult secured;

    Session(Role role, int recordSize) throws GeneralSecurityException, SSLException {
      PeerKeyManager key =
          new PeerKeyManager(PeerCertificate.of(identity(2), "", new SecureRandom()));
      SSLContext context = SSLContext.getInstance("TLSv1.3");
      context.init(new KeyManager[] {key}, new TrustManager[] {new PeerTrustManager(CLOCK)}, null);
      remote = context.createSSLEngine();
      remote.setUseClientMode(role == Role.RESPONDER);
      SSLParameters parameters = remote.getSSLParameters();
      parameters.setApplicationProtocols(new String[] {YAMUX});
      parameters.setNeedClientAuth(true);
      parameters.setMaximumPacketSize(recordSize);
      remote.setSSLParameters(parameters);
      remote.beginHandshake();
      handshake = tls.newHandshake(role, Optional.empty(), List.of(YAMUX));
      handshake.start(toRemote);
    }

    /** Returns the remote peer's last flight, which has not been delivered yet. */
    Bytes runUntilRemoteIsDone() throws SSLException, WireException {
      Bytes flight = nextRemoteFlight();
      while (remote.getHandshakeStatus() != SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING) {
        receive(flight);
        assertThat(toRemote).as("the response to a flight").isNotEmpty();
        flight = nextRemoteFlight();
      }
      return flight;
    }

    private Bytes nextRemoteFlight() throws SSLException {
      ByteBuffer in = ByteBuffer.wrap(Bytes.join(toRemote.toArray(Bytes[]::new)).toArray());
      toRemote.clear();
      ByteBuffer out = ByteBuffer.allocate(1 << 16);
      while (true) {
        switch (remote.getHandshakeStatus()) {
          case NEED_TASK -> remote.getDelegatedTask().run();
          case NEED_WRAP -> remote.wrap(ByteBuffer.allocate(0), out);
          default -> {
            if (!in.hasRemaining()) {
              return Bytes.copyOf(out.flip());
            }
            assertThat(remote.unwrap(in, ByteBuffer.allocate(1 << 16)).getStatus())
                .isEqualTo(SSLEngineResult.Status.OK);
          }
        }
      }
    }

    Bytes sealRemotely(String text) throws SSLException {
      ByteBuffer out = ByteBuffer.allocate(1 << 16);
      remote.wrap(ByteBuffer.wrap(Bytes.utf8(text).toArray()), out);
      return Bytes.copyOf(out.flip());
    }

    void receive(Bytes bytes) throws WireException {
      ByteBuf in = Unpooled.wrappedBuffer(bytes.toArray());
      if (secured == null) {
        secured = handshake.receive(in, toRemote);
      }
      while (secured != null && in.isReadable()) {
        Bytes opened = secured.channel().open(in, toRemote);
        plaintext.append(opened == null ? "" : opened.utf8());
      }
    }
  }
}
