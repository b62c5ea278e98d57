package io.kaiku.netty.testing;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.netty.tls.PeerKeyManager;
import io.kaiku.netty.tls.PeerTrustManager;
import io.kaiku.wire.tls.PeerCertificate;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicClientCodecBuilder;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;
import io.netty.handler.codec.quic.QuicSslContext;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.bouncycastle.crypto.digests.SHA256Digest;
import org.bouncycastle.crypto.generators.HKDFBytesGenerator;
import org.bouncycastle.crypto.params.HKDFParameters;

/**
 * A QUIC client that completes a normal handshake and then sends arbitrary frames (RFC 9000, 19).
 * It takes the keys from the TLS key log and encrypts packets itself (RFC 9001, 5).
 */
public final class QuicFrameForger implements AutoCloseable {
  private static final int ID_LENGTH = 20;
  private static final String SECRET = "CLIENT_TRAFFIC_SECRET_0 ";

  private final EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
  private final CompletableFuture<byte[]> secret = new CompletableFuture<>();
  private final CompletableFuture<Integer> closed = new CompletableFuture<>();
  private final UdpProxy proxy;
  private final Bytes connectionId;

  /** The packet number, far above those that the codec uses. */
  private int number = 1 << 20;

  /** Connects through a proxy that no other client uses. */
  public QuicFrameForger(UdpProxy proxy) throws Exception {
    this.proxy = proxy;
    SecureRandom random = new SecureRandom();
    Identity identity = Identity.generate(KeyType.ED25519, random);
    QuicSslContext tls =
        QuicSslContextBuilder.forClient()
            .keyManager(new PeerKeyManager(PeerCertificate.of(identity, "", random)), null)
            .trustManager(new PeerTrustManager(InstantSource.system()))
            .endpointIdentificationAlgorithm(null)
            .applicationProtocols("libp2p")
            .keylog((engine, line) -> onKeyLog(line))
            .build();
    Channel socket =
        new Bootstrap()
            .group(loop)
            .channel(NioDatagramChannel.class)
            .handler(
                new QuicClientCodecBuilder()
                    .sslEngineProvider(channel -> tls.newEngine(channel.alloc()))
                    .maxIdleTimeout(30, TimeUnit.SECONDS)
                    .build())
            .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .sync()
            .channel();
    QuicChannel.newBootstrap(socket)
        .handler(new CloseRecorder())
        .remoteAddress(proxy.socketAddress())
        .connect()
        .get();
    Wait.until("the first packet without a long header", () -> proxy.lastDialerPacket().at(0) > 0);
    connectionId = proxy.lastDialerPacket().slice(1, 1 + ID_LENGTH);
  }

  /** Returns a future of the error code with which the server closes the connection. */
  public CompletableFuture<Integer> closed() {
    return closed;
  }

  /** Sends a packet that contains exactly these frames. */
  public void send(Bytes frames) throws IOException {
    byte[] header = ByteBuffer.allocate(1 + ID_LENGTH + 4).put((byte) 0x43).array();
    connectionId.copyTo(header, 1);
    ByteBuffer.wrap(header).putInt(1 + ID_LENGTH, ++number);
    try {
      byte[] nonce = expand("quic iv", 12);
      ByteBuffer numbered = ByteBuffer.wrap(nonce);
      numbered.putInt(8, numbered.getInt(8) ^ number);
      Cipher aead = Cipher.getInstance("AES/GCM/NoPadding");
      aead.init(
          Cipher.ENCRYPT_MODE,
          new SecretKeySpec(expand("quic key", 16), "AES"),
          new GCMParameterSpec(128, nonce));
      aead.updateAAD(header);
      byte[] sealed = aead.doFinal(frames.toArray());
      Cipher mask = Cipher.getInstance("AES/ECB/NoPadding");
      mask.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(expand("quic hp", 16), "AES"));
      byte[] masked = mask.doFinal(sealed, 0, 16);
      header[0] ^= (byte) (masked[0] & 0x1f);
      for (int i = 0; i < 4; i++) {
        header[1 + ID_LENGTH + i] ^= masked[1 + i];
      }
      proxy.sendToListener(Bytes.join(Bytes.wrap(header), Bytes.wrap(sealed)).toArray());
    } catch (GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void close() {
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
  }

  private void onKeyLog(String line) {
    if (line.startsWith(SECRET)) {
      secret.complete(HexFormat.of().parseHex(line.substring(line.lastIndexOf(' ') + 1).trim()));
    }
  }

  /** HKDF-Expand-Label (RFC 8446, 7.1). */
  private byte[] expand(String label, int size) {
    Bytes name = Bytes.utf8("tls13 " + label);
    byte[] info =
        Bytes.join(
                Bytes.wrap(new byte[] {0, (byte) size, (byte) name.size()}),
                name,
                Bytes.wrap(new byte[1]))
            .toArray();
    HKDFBytesGenerator keys = new HKDFBytesGenerator(new SHA256Digest());
    keys.init(HKDFParameters.skipExtractParameters(Wait.value(secret), info));
    byte[] key = new byte[size];
    keys.generateBytes(key, 0, size);
    return Arrays.copyOf(key, size);
  }

  private final class CloseRecorder extends ChannelInboundHandlerAdapter {
    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
      if (event instanceof QuicConnectionCloseEvent end) {
        closed.complete(end.error());
      }
    }
  }
}
