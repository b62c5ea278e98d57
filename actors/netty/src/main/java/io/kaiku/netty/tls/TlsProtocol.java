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
 * TLS 1.3 in which both sides show a {@link PeerCertificate}, and agree on a muxer (libp2p specs:
 * tls; connections, "Multiplexer Negotiation over TLS"). The engine is BoringSSL: that of Java
 * refuses certificates without an issuer, which rust-libp2p shows.
 *
 * <p>One certificate serves all handshakes of an instance. An instance and everything that it makes
 * belong to one thread; every event loop has its own.
 */
public final class TlsProtocol implements SecurityProtocol {
  /** The protocol id. */
  public static final String ID = "/tls/1.0.0";

  /** Stands for a muxer that is negotiated later. */
  private static final String LATER = "libp2p";

  private static final ByteBuffer NOTHING = ByteBuffer.allocateDirect(0);

  private static final int MAX_PLAINTEXT = 1 << 14;

  /** More than a record adds to its plaintext. */
  private static final int OVERHEAD = 128;

  private final Identity identity;
  private final String network;
  private final InstantSource clock;
  private final SecureRandom random;

  /** Made when they are needed: it takes long, and many peers never speak TLS. */
  private final Map<Kind, SslContext> contexts = new HashMap<>();

  private @Nullable PeerCertificate own;

  /**
   * Plaintext of one record, shared by all connections. The engine refuses to read a record whose
   * ciphertext is longer than this buffer.
   */
  private final ByteBuffer plain = ByteBuffer.allocateDirect(TlsRecordFramer.MAX_LENGTH);

  private final ByteBuffer sealed = ByteBuffer.allocateDirect(MAX_PLAINTEXT + 2 * OVERHEAD);

  private record Kind(Role role, List<String> muxers) {}

  /**
   * @param network the name of the network that we belong to; empty: none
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
    SslContext context = contexts.computeIfAbsent(new Kind(role, muxers), this::context);
    return new TlsHandshake(context.newEngine(ByteBufAllocator.DEFAULT), expected);
  }

  private SslContext context(Kind kind) {
    PeerCertificate shown = own;
    if (shown == null) {
      shown = PeerCertificate.of(identity, network, clock.instant(), random);
      own = shown;
    }
    PeerKeyManager key = new PeerKeyManager(shown);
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
                  Stream.concat(kind.muxers.stream(), Stream.of(LATER)).toList()))
          .build();
    } catch (SSLException e) {
      throw new IllegalStateException("BoringSSL refuses our own certificate", e);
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
          throw new IllegalStateException("the first message depends on nobody", e);
        }
      }
      // Not before, for the engine begins with a new session.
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
        sayWhy(out);
        WireException refused = PeerTrustManager.refused(engine);
        throw refused != null ? refused : failed(Fault.MALFORMED_HANDSHAKE, e);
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
        throw new SSLException("it ended the handshake");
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
      return engine.unwrap(NOTHING.duplicate(), plain.clear()).getHandshakeStatus();
    }

    /** Does what the engine wants, until it wants to hear more. */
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
              case FINISHED -> engine.getHandshakeStatus(); // there may be a ticket to send
              default -> wrap(engine, out);
            };
      }
      finished = next == HandshakeStatus.NOT_HANDSHAKING;
    }

    /** An alert names the reason. */
    private void sayWhy(List<Bytes> out) {
      try {
        flush(engine, out);
      } catch (SSLException e) {
        return; // then it is not said
      }
    }

    private HandshakeResult secured() throws WireException {
      VerifiedIdentity other = PeerTrustManager.proven(engine);
      if (other == null) {
        throw new WireException(Fault.BAD_IDENTITY, "tls: it did not say who it is");
      }
      String muxer = engine.getApplicationProtocol();
      if (muxer == null || muxer.isEmpty()) {
        throw new WireException(
            Fault.MALFORMED_HANDSHAKE, "tls: it offers no application protocol, not even libp2p");
      }
      return new HandshakeResult(
          PeerId.of(other.key()),
          other.key(),
          new TlsChannel(engine),
          muxer.equals(LATER) ? Optional.empty() : Optional.of(muxer),
          other.network());
    }
  }

  /** Has the engine say something of its own; returns what it wants next. */
  private HandshakeStatus wrap(SSLEngine engine, List<Bytes> out) throws SSLException {
    SSLEngineResult result = engine.wrap(NOTHING.duplicate(), sealed.clear());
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

  /** Records after the handshake (RFC 8446, 5.2). */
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
        while (plain.hasRemaining()) { // it may say something of its own first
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
