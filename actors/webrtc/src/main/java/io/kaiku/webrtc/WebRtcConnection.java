package io.kaiku.webrtc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.ConnectionCounters;
import io.kaiku.netty.connection.MuxedConnection;
import io.kaiku.netty.connection.Muxer;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.webrtc.core.DataChannelSession;
import io.kaiku.webrtc.core.NoisePrologue;
import io.kaiku.webrtc.dtls.DtlsCredentials;
import io.kaiku.webrtc.dtls.DtlsSession;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.socket.DatagramPacket;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Drives one connection on its socket's event loop: the DTLS handshake, the data channel session,
 * and the authentication, after which it is the {@link Muxer} of a {@link MuxedConnection}.
 *
 * <p>A browser may move to another of its addresses. Packets are sent there only after it has
 * acknowledged a heartbeat that was sent there, so a dialer cannot direct them at a third party.
 */
final class WebRtcConnection implements Muxer {
  /** The muxer name that connections report, which is js-libp2p's. */
  static final String MUXER = "/webrtc";

  private static final long PATH_PROBE_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** Receives the result of the handshakes, and keeps the route to the connection. */
  interface Owner extends UpgradeHandler.Callback {
    /** Routes packets from a new address to the connection. Returns false if it is in use. */
    boolean onMoved(InetSocketAddress address);

    /** Signals that the connection needs no more packets. This is the last call. */
    void onClosed();
  }

  private interface Task {
    void run() throws IOException;
  }

  private final RawConnection raw;
  private final NettyConfig config;
  private final DtlsCredentials credentials;
  private final NoiseProtocol noise;
  private final Optional<PeerId> expected;
  private final Owner owner;
  private final ConnectionCounters counters = new ConnectionCounters();
  private final DtlsSession dtls = new DtlsSession(this::transmit);
  private final long startNanos = System.nanoTime();
  private volatile InetSocketAddress destination;
  private @Nullable DataChannelSession session;
  private @Nullable MuxedConnection connection;

  /** The timeout of the handshakes, and later that of a graceful close. */
  private @Nullable ScheduledFuture<?> deadline;

  private @Nullable ScheduledFuture<?> timer;
  private long timerNanos;
  private boolean flushScheduled;
  private boolean failed;
  private boolean closed;

  // The address that is being validated.
  private @Nullable InetSocketAddress candidate;
  private long candidateNonce;
  private long probedNanos = startNanos - PATH_PROBE_INTERVAL_NANOS;

  /**
   * Creates a connection.
   *
   * @param raw describes the connection; its channel is the socket, and its role that in Noise
   * @param expected the required remote peer, or empty to accept any
   */
  WebRtcConnection(
      RawConnection raw,
      InetSocketAddress destination,
      DtlsCredentials credentials,
      NoiseProtocol noise,
      Optional<PeerId> expected,
      Owner owner) {
    this.raw = raw;
    this.config = raw.context().config();
    this.destination = destination;
    this.credentials = credentials;
    this.noise = noise;
    this.expected = expected;
    this.owner = owner;
  }

  /** Writes a datagram without flushing it, or drops it if the socket is congested. */
  static void write(Channel socket, Bytes datagram, InetSocketAddress to) {
    if (socket.isWritable()) {
      ByteBuf content = socket.alloc().directBuffer(datagram.size());
      content.writeBytes(datagram.array(), datagram.offset(), datagram.size());
      ChannelOperations.ignoreResult(socket.write(new DatagramPacket(content, to)));
    }
  }

  void start(DtlsSession.Handshake handshake) {
    long timeoutMs = config.timeouts().upgradeMs();
    deadline =
        raw.schedule(
            timeoutMs,
            () -> {
              raw.reportIncident("upgrade.timeout", "after " + timeoutMs + " ms, during " + step());
              fail(new TransportException.DialTimeout(raw.remote(), step(), timeoutMs));
            });
    var unused =
        dtls.start(handshake)
            .whenCompleteAsync(
                (done, failure) -> guarded(() -> onDtlsHandshake(handshake, failure)),
                raw.channel().eventLoop());
  }

  /** Processes a DTLS datagram. */
  void receive(Bytes datagram, InetSocketAddress sender) {
    counters.bytesIn.add(datagram.size());
    dtls.offer(datagram);
    if (session != null) {
      guarded(() -> readRecords(sender));
    }
  }

  /** Closes the connection immediately, or fails its handshake. */
  void abort(String reason) {
    abort(new End(End.By.US, ErrorCode.NO_ERROR, reason));
  }

  @Override
  public void scheduleFlush() {
    if (!flushScheduled && !closed) {
      flushScheduled = true;
      raw.channel().eventLoop().execute(() -> guarded(this::flush));
    }
  }

  @Override
  public @Nullable MuxStream open() {
    return session().open();
  }

  @Override
  public boolean canOpenStreams() {
    return true;
  }

  @Override
  public void ping() {
    session().ping(System.nanoTime());
  }

  @Override
  public void markPingLost() {
    session().cancelPing();
  }

  /** Closes the connection. WebRTC has no means to send the code. */
  @Override
  public void close(ErrorCode code, String reason) {
    if (connection != null && deadline == null && !closed) {
      End end = new End(End.By.US, code, reason);
      deadline = raw.schedule(config.timeouts().lingerMs(), () -> abort(end));
      connection.sendPendingProposals();
      session().close(end);
      scheduleFlush();
    }
  }

  private void onDtlsHandshake(DtlsSession.Handshake handshake, @Nullable Throwable failure) {
    if (closed) {
      dtls.close();
    } else if (failure != null) {
      Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
      failHandshake("upgrade.dtls_failed", String.valueOf(cause));
    } else {
      Bytes local = Sha256.of(credentials.certificate());
      Bytes remote = Sha256.of(handshake.remoteCertificate());
      boolean dialer = raw.direction() == Direction.OUTBOUND;
      session =
          new DataChannelSession(
              dialer,
              config.yamux(),
              config.timeouts().keepAliveMs(),
              raw.context().memory(),
              credentials.crypto().getSecureRandom(),
              new Events(
                  dialer ? NoisePrologue.of(local, remote) : NoisePrologue.of(remote, local)),
              System.nanoTime());
      session.start();
      guarded(() -> readRecords(destination));
    }
  }

  private void readRecords(InetSocketAddress sender) throws IOException {
    for (byte[] packet = dtls.poll(); packet != null && !closed; packet = dtls.poll()) {
      long now = System.nanoTime();
      session().receive(packet, now);
      if (!sender.equals(destination) && now - probedNanos >= PATH_PROBE_INTERVAL_NANOS) {
        probedNanos = now;
        probe(sender);
      }
    }
    if (dtls.isClosed()) {
      abort(new End(End.By.PEER, ErrorCode.NO_ERROR, ""));
    }
    scheduleFlush();
  }

  /** Sends a heartbeat to an address that has not been validated. */
  private void probe(InetSocketAddress address) throws IOException {
    if (!address.equals(candidate)) {
      candidate = address;
      candidateNonce = credentials.crypto().getSecureRandom().nextLong();
    }
    byte[] heartbeat = session().heartbeat(candidateNonce);
    if (heartbeat != null) {
      InetSocketAddress validated = destination;
      destination = address;
      dtls.send(heartbeat);
      destination = validated;
    }
  }

  private void flush() {
    if (closed) {
      return;
    }
    if (connection != null) {
      connection.sendPendingProposals();
    }
    flushScheduled = false;
    long now = System.nanoTime();
    session().flush(now);
    raw.channel().flush();
    counters.observe(session().substreams(), session().rttNanos());
    if (!closed) {
      setTimer(now, session().nanosUntilTimeout());
    }
  }

  /** Moves the timer only to an earlier time, since one that expires too early does no harm. */
  private void setTimer(long now, long delayNanos) {
    if (timer != null && timerNanos - now <= delayNanos) {
      return;
    }
    cancel(timer);
    timerNanos = now + delayNanos;
    Runnable expired =
        () -> {
          timer = null;
          scheduleFlush();
        };
    timer = raw.channel().eventLoop().schedule(expired, delayNanos, TimeUnit.NANOSECONDS);
  }

  private void transmit(Bytes datagram) {
    counters.bytesOut.add(datagram.size());
    write(raw.channel(), datagram, destination);
    if (!raw.channel().eventLoop().inEventLoop()) {
      raw.channel().flush();
    }
  }

  /** Runs a task, and closes the connection if it fails. The libraries check with assertions. */
  private void guarded(Task task) {
    try {
      task.run();
    } catch (IOException alert) {
      abort(new End(End.By.PEER, ErrorCode.NO_ERROR, "DTLS alert " + Causes.describe(alert)));
    } catch (RuntimeException | AssertionError | LinkageError bug) {
      raw.reportIncident("connection.internal_error", bug.toString());
      abort("internal error: " + bug);
    }
  }

  private String step() {
    return session == null ? "the DTLS handshake" : "the WebRTC handshake";
  }

  private void failHandshake(String incident, String detail) {
    if (!failed) {
      raw.reportIncident(incident, detail);
      fail(new TransportException.HandshakeFailed(ErrorCode.NO_ERROR, step(), detail));
    }
  }

  private void fail(TransportException reason) {
    if (!failed) {
      failed = true;
      owner.onFailure(reason);
      abort(String.valueOf(reason.getMessage()));
    }
  }

  private void abort(End end) {
    if (connection == null && !end.byRemote()) {
      fail(new TransportException.HandshakeFailed(end.code(), step(), end.detail()));
    }
    if (session == null) {
      onClosed();
    } else {
      session.abort(end);
    }
  }

  private void onClosed() {
    if (closed) {
      return;
    }
    closed = true;
    cancel(deadline);
    cancel(timer);
    dtls.close();
    raw.channel().flush();
    counters.observe(0, 0);
    owner.onClosed();
    if (connection != null) {
      connection.onChannelClosed();
    }
  }

  private static void cancel(@Nullable ScheduledFuture<?> task) {
    if (task != null) {
      task.cancel(false);
    }
  }

  private DataChannelSession session() {
    return Objects.requireNonNull(session, "session");
  }

  private MuxedConnection connection() {
    return Objects.requireNonNull(connection, "connection");
  }

  private final class Events implements DataChannelSession.Listener, NoiseAuthentication.Callback {
    private final Bytes prologue;

    Events(Bytes prologue) {
      this.prologue = prologue;
    }

    @Override
    public void transmit(byte[] packet) {
      try {
        dtls.send(packet);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void onConnected(MuxStream channel) {
      var handshake = noise.newAuthentication(raw.role(), expected, prologue, List.of());
      new NoiseAuthentication(channel, handshake, this).start();
    }

    @Override
    public void onAuthenticated(HandshakeResult result) {
      cancel(deadline);
      deadline = null;
      var facts = raw.facts(result.remoteKey(), result.network(), NoiseProtocol.ID, MUXER);
      MuxedConnection upgraded = new MuxedConnection(raw, facts, counters);
      upgraded.setMuxer(WebRtcConnection.this);
      connection = upgraded;
      raw.context().observer().onUpgraded(raw.direction(), System.nanoTime() - startNanos);
      owner.onUpgraded(upgraded);
      session().onAuthenticated();
    }

    @Override
    public void onRejected(WireException cause) {
      raw.reportIncident("upgrade", cause);
      fail(
          cause instanceof WireException.UnexpectedPeer mismatch
              ? new TransportException.PeerIdMismatch(
                  raw.remote(), mismatch.expected(), mismatch.actual())
              : new TransportException.HandshakeFailed(
                  cause.code(), step(), String.valueOf(cause.getMessage())));
    }

    @Override
    public void onInterrupted(String detail) {
      failHandshake("upgrade.ended_early", detail);
    }

    @Override
    public void onInboundStream(MuxStream stream) {
      connection().onInboundStream(stream);
    }

    @Override
    public void onCanOpen() {
      if (connection != null) {
        connection.onCanOpen();
      }
    }

    @Override
    public void onHeartbeatAck(long nonce) {
      InetSocketAddress validated = candidate;
      if (validated != null && nonce == candidateNonce) {
        candidate = null;
        if (owner.onMoved(validated)) {
          destination = validated;
        }
      }
    }

    @Override
    public void onPingAck(long rttNanos) {
      if (connection != null) {
        counters.observe(session().substreams(), rttNanos);
        connection.onPingAck(rttNanos);
      }
    }

    @Override
    public void onIncident(String name, String detail) {
      raw.reportIncident(name, detail);
    }

    @Override
    public void onEnded(End end) {
      if (connection == null) {
        onInterrupted("the connection was " + end.sentence());
      } else {
        connection.onSessionEnded(end);
      }
    }

    @Override
    public void onClosed() {
      WebRtcConnection.this.onClosed();
    }
  }
}
