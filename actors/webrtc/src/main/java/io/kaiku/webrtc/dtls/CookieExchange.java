package io.kaiku.webrtc.dtls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.webrtc.core.ClientHelloAssembler;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.bouncycastle.tls.AlertDescription;
import org.bouncycastle.tls.AlertLevel;
import org.bouncycastle.tls.ContentType;
import org.bouncycastle.tls.DTLSRequest;
import org.bouncycastle.tls.DTLSVerifier;
import org.bouncycastle.tls.DatagramSender;
import org.jspecify.annotations.Nullable;

/**
 * Verifies that a client can receive packets at its address, before any state is created for it
 * (RFC 6347, 4.2.1). A cookie is valid for one to two minutes. Not thread-safe.
 */
public final class CookieExchange {
  private static final long PERIOD_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** The content type, version, epoch and sequence number of a record. */
  private static final int RECORD_PREFIX = 11;

  private final ClientHelloAssembler assembler = new ClientHelloAssembler();
  private final DTLSVerifier verifier;

  /**
   * A ClientHello with a valid cookie.
   *
   * @param refusal the alert to send if the handshake is not started
   */
  public record VerifiedHello(DTLSRequest request, Bytes refusal) {}

  /** Creates an exchange with a new secret. */
  public CookieExchange(WebRtcCrypto crypto) {
    this.verifier = new DTLSVerifier(crypto);
  }

  /**
   * Processes a datagram from an address that has no connection.
   *
   * @param reply sends a HelloVerifyRequest, which is smaller than any ClientHello
   * @return the verified ClientHello, or null if the datagram does not complete one
   */
  public @Nullable VerifiedHello receive(
      Bytes datagram, InetSocketAddress sender, long nowNanos, Consumer<Bytes> reply) {
    Bytes hello = assembler.add(datagram, sender);
    if (hello == null) {
      return null;
    }
    long period = Math.floorDiv(nowNanos, PERIOD_NANOS);
    DTLSRequest request = verify(hello, sender, period - 1, ignored -> {});
    if (request == null) {
      request = verify(hello, sender, period, reply);
    }
    return request == null ? null : new VerifiedHello(request, refusal(hello));
  }

  private @Nullable DTLSRequest verify(
      Bytes hello, InetSocketAddress sender, long period, Consumer<Bytes> reply) {
    byte[] ip = sender.getAddress().getAddress();
    ByteBuffer client = ByteBuffer.allocate(Long.BYTES + Integer.BYTES + ip.length);
    client.putLong(period).putInt(sender.getPort()).put(ip);
    return verifier.verifyRequest(
        client.array(),
        hello.array(),
        hello.offset(),
        hello.size(),
        new DatagramSender() {
          @Override
          public int getSendLimit() {
            return hello.size();
          }

          @Override
          public void send(byte[] packet, int offset, int size) {
            reply.accept(Bytes.copyOf(packet, offset, size));
          }
        });
  }

  /** Returns a fatal alert with the record number of the ClientHello, as a ServerHello has. */
  private static Bytes refusal(Bytes hello) {
    ByteBuffer alert = ByteBuffer.allocate(RECORD_PREFIX + 4);
    alert.put((byte) ContentType.alert).put(hello.slice(1, RECORD_PREFIX).asByteBuffer());
    alert
        .putShort((short) 2)
        .put((byte) AlertLevel.fatal)
        .put((byte) AlertDescription.access_denied);
    return Bytes.wrap(alert.array());
  }
}
