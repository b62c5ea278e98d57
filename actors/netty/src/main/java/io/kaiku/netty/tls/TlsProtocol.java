package io.kaiku.netty.tls;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.tls.PeerCertificate;
import io.kaiku.wire.tls.PeerCertificate.VerifiedIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.ReferenceCountUtil;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The libp2p TLS 1.3 security protocol, with mutual authentication by {@link PeerCertificate} and
 * muxer selection by ALPN (libp2p specs: tls; connections, "Multiplexer Negotiation over TLS"). It
 * uses BoringSSL, because the JDK rejects the certificates without an issuer that rust-libp2p
 * sends.
 *
 * <p>All handshakes of an instance share one certificate. An instance and the objects that it
 * creates are confined to one thread, so each event loop has its own.
 */
public final class TlsProtocol implements SecurityProtocol {
  /** The protocol ID. */
  public static final String ID = "/tls/1.0.0";

  /** The ALPN value that leaves muxer negotiation until after the handshake. */
  private static final String NO_EARLY_MUXER = "libp2p";

  private static final ByteBuffer EMPTY = ByteBuffer.allocateDirect(0);

  private static final int MAX_PLAINTEXT = 1 << 14;

  /** Upper bound of the bytes that a record adds to its plaintext. */
  private static final int OVERHEAD = 128;

  private final Identity identity;
  private final String network;
  private final InstantSource clock;
  private final SecureRandom random;

  /**
   * The TLS contexts. They are created on first use, because creating one is slow and many peers
   * never use TLS.
   */
  private final Map<ContextKey, SslContext> contexts = new HashMap<>();

  private @Nullable PeerCertificate certificate;

  /**
   * Plaintext of one record, shared by all connections. The engine refuses to read a record whose
   * ciphertext is longer than this buffer.
   */
  private final ByteBuffer plain = ByteBuffer.allocateDirect(TlsRecordFramer.MAX_LENGTH);

  private final ByteBuffer sealed = ByteBuffer.allocateDirect(MAX_PLAINTEXT + 2 * OVERHEAD);

  private record ContextKey(Role role, List<String> muxers) {}

  /**
   * Creates the protocol for a peer.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public TlsProtocol(Identity identity, String network, InstantSource clock, SecureRandom random) {
    this.identity = identity;
    this.network = network;
    this.clock = clock;
    this.random = random;
  }

  @Override
  public boolean isAvailable() {
    return OpenSsl.isAvailable();
  }

  @Override
  public String id() {
    return ID;
  }

  @Override
  public Handshake newHandshake(Role role, Optional<PeerId> expected, List<String> muxers) {
    SslContext context = contexts.computeIfAbsent(new ContextKey(role, muxers), this::context);
    return new TlsHandshake(context.newEngine(ByteBufAllocator.DEFAULT), expected);
  }

  private SslContext context(ContextKey kind) {
    PeerCertificate current = certificate;
    if (current == null) {
      current = PeerCertificate.of(identity, network, random);
      certificate = current;
    }
    PeerKeyManager key = new PeerKeyManager(current);
    SslContextBuilder builder =
        kind.role == Role.INITIATOR
            ? SslContextBuilder.forClient().keyManager(key)
            : SslContextBuilder.forServer(key);
    try {
      return builder
          .sslProvider(SslProvider.OPENSSL)
          .protocols("TLSv1.3")
          .clientAuth(ClientAuth.REQUIRE)
          .trustManager(new PeerTrustManager(clock))
          .endpointIdentificationAlgorithm(null)
          .applicationProtocolConfig(
              new ApplicationProtocolConfig(
                  ApplicationProtocolConfig.Protocol.ALPN,
                  ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
                  ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
                  Stream.concat(kind.muxers.stream(), Stream.of(NO_EARLY_MUXER)).toList()))
          .build();
    } catch (SSLException e) {
      throw new IllegalStateException("BoringSSL rejected the local certificate", e);
    }
  }

  private final class TlsHandshake implements Handshake {
    private final SSLEngine engine;
    private final Optional<PeerId> expected;
    private final TlsRecordFramer records = new TlsRecordFramer();
    private boolean finished;

    TlsHandshake(SSLEngine engine, Optional<PeerId> expected) {
      this.engine = engine;
      this.expected = expected;
    }

    @Override
    public void start(List<Bytes> out) {
      if (engine.getUseClientMode()) {
        try {
          engine.beginHandshake();
          advance(engine.getHandshakeStatus(), out);
        } catch (SSLException e) {
          throw new IllegalStateException("cannot create the TLS ClientHello", e);
        }
      }
      // This must come last, because starting the handshake replaces the engine's session.
      expected.ifPresent(peer -> PeerTrustManager.expect(engine, peer));
    }

    @Override
    public @Nullable HandshakeResult receive(ByteBuf in, List<Bytes> out) throws WireException {
      try {
        ByteBuffer record = finished ? null : records.next(in);
        while (record != null) {
          while (record.hasRemaining() && !finished) {
            read(record, out);
          }
          record = finished ? null : records.next(in);
        }
      } catch (SSLException e) {
        sendAlert(out);
        WireException rejection = PeerTrustManager.rejection(engine);
        throw rejection != null ? rejection : failed(Fault.MALFORMED_HANDSHAKE, e);
      }
      return finished ? secured() : null;
    }

    @Override
    public void abort() {
      ReferenceCountUtil.safeRelease(engine);
    }

    /**
     * Passes one handshake record to the engine.
     *
     * <p>After a record that holds only Finished, as Go sends it, Netty's engine still reports
     * NEED_UNWRAP: it notices the end of the handshake at the start of its next call. That call is
     * made here with no input, so that the first application record is left for the channel.
     */
    private void read(ByteBuffer record, List<Bytes> out) throws SSLException {
      SSLEngineResult result = engine.unwrap(record, plain.clear());
      if (result.getStatus() != SSLEngineResult.Status.OK) {
        throw new SSLException("the remote peer aborted the handshake");
      }
      if (result.bytesProduced() > 0) {
        throw new SSLException("application data arrived before the handshake was complete");
      }
      advance(result.getHandshakeStatus(), out);
      if (!finished) {
        advance(resume(), out);
      }
    }

    /** Lets the engine process what it has already read, and returns its new status. */
    private HandshakeStatus resume() throws SSLException {
      return engine.unwrap(EMPTY.duplicate(), plain.clear()).getHandshakeStatus();
    }

    /** Runs the engine until it needs more input or the handshake is complete. */
    private void advance(HandshakeStatus status, List<Bytes> out) throws SSLException {
      HandshakeStatus next = status;
      while (next != HandshakeStatus.NEED_UNWRAP && next != HandshakeStatus.NOT_HANDSHAKING) {
        next =
            switch (next) {
              case NEED_TASK -> {
                for (Runnable task = engine.getDelegatedTask();
                    task != null;
                    task = engine.getDelegatedTask()) {
                  task.run();
                }
                yield resume();
              }
              case FINISHED -> engine.getHandshakeStatus(); // there may be a session ticket to send
              default -> wrap(engine, out);
            };
      }
      finished = next == HandshakeStatus.NOT_HANDSHAKING;
    }

    /** Collects the TLS alert that explains a failed handshake to the remote peer. */
    private void sendAlert(List<Bytes> out) {
      try {
        flush(engine, out);
      } catch (SSLException e) {
        return; // the alert is best effort
      }
    }

    private HandshakeResult secured() throws WireException {
      VerifiedIdentity remote = PeerTrustManager.remoteIdentity(engine);
      if (remote == null) {
        throw new WireException(Fault.BAD_IDENTITY, "tls: the remote peer sent no certificate");
      }
      String muxer = engine.getApplicationProtocol();
      if (muxer == null || muxer.isEmpty()) {
        throw new WireException(
            Fault.MALFORMED_HANDSHAKE,
            "tls: the remote peer offers no application protocol that is supported (ALPN)");
      }
      return new HandshakeResult(
          PeerId.of(remote.key()),
          remote.key(),
          new TlsChannel(engine),
          muxer.equals(NO_EARLY_MUXER) ? Optional.empty() : Optional.of(muxer),
          remote.network());
    }
  }

  /** Collects one handshake or alert record from the engine, and returns its new status. */
  private HandshakeStatus wrap(SSLEngine engine, List<Bytes> out) throws SSLException {
    SSLEngineResult result = engine.wrap(EMPTY.duplicate(), sealed.clear());
    if (sealed.flip().hasRemaining()) {
      out.add(Bytes.copyOf(sealed));
    }
    return result.getHandshakeStatus();
  }

  /**
   * Collects everything that the engine has to send. After a bad record the engine first produces
   * an alert, and throws only in the call after that.
   */
  private void flush(SSLEngine engine, List<Bytes> out) throws SSLException {
    int before;
    do {
      before = out.size();
      wrap(engine, out);
    } while (out.size() > before);
  }

  private static WireException failed(Fault fault, SSLException e) {
    return new WireException(fault, "tls: " + e.getMessage());
  }

  /** Encrypts and decrypts records after the handshake (RFC 8446, 5.2). */
  private final class TlsChannel implements SecureChannel {
    private final SSLEngine engine;
    private final TlsRecordFramer records = new TlsRecordFramer();

    TlsChannel(SSLEngine engine) {
      this.engine = engine;
    }

    @Override
    public int maxPlaintext() {
      return MAX_PLAINTEXT;
    }

    @Override
    public int sealedSize(int plaintext) {
      return Math.addExact(plaintext, Math.ceilDiv(plaintext, MAX_PLAINTEXT) * OVERHEAD);
    }

    @Override
    public void seal(List<Bytes> plaintext, ByteBuf target) throws WireException {
      plain.clear().limit(MAX_PLAINTEXT);
      for (Bytes part : plaintext) {
        int at = 0;
        while (at < part.size()) {
          int size = Math.min(plain.remaining(), part.size() - at);
          plain.put(part.array(), part.offset() + at, size);
          at += size;
          if (!plain.hasRemaining()) {
            sealRecord(target);
          }
        }
      }
      if (plain.position() > 0) {
        sealRecord(target);
      }
    }

    private void sealRecord(ByteBuf target) throws WireException {
      plain.flip();
      try {
        while (plain.hasRemaining()) { // the engine may emit a control message first
          target.ensureWritable(plain.remaining() + OVERHEAD);
          ByteBuffer room = target.nioBuffer(target.writerIndex(), target.writableBytes());
          SSLEngineResult result = engine.wrap(plain, room);
          if (result.getStatus() != SSLEngineResult.Status.OK) {
            throw new SSLException("the channel is closed");
          }
          target.writerIndex(target.writerIndex() + result.bytesProduced());
        }
      } catch (SSLException e) {
        throw failed(Fault.KEY_EXHAUSTED, e);
      }
      plain.clear().limit(MAX_PLAINTEXT);
    }

    @Override
    public @Nullable Bytes open(ByteBuf ciphertext, List<Bytes> out) throws WireException {
      ByteBuffer record = records.next(ciphertext);
      if (record == null) {
        return null;
      }
      plain.clear();
      try {
        SSLEngineResult result = engine.unwrap(record, plain);
        if (result.getHandshakeStatus() == HandshakeStatus.NEED_WRAP) {
          flush(engine, out);
        }
        // Records after close_notify are ignored (RFC 8446, 6.1); no other may be skipped.
        if (record.hasRemaining() && result.getStatus() != SSLEngineResult.Status.CLOSED) {
          throw new SSLException("the engine did not consume a record: " + result.getStatus());
        }
      } catch (SSLException e) {
        throw failed(Fault.FORGED_RECORD, e);
      }
      return Bytes.copyOf(plain.flip());
    }

    @Override
    public void close() {
      ReferenceCountUtil.safeRelease(engine);
    }
  }
}
