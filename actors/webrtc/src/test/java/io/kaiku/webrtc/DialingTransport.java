package io.kaiku.webrtc;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.socket.ChannelRegistry;
import io.kaiku.netty.socket.SocketAddresses;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.webrtc.core.IceChecks;
import io.kaiku.webrtc.core.SctpLog;
import io.kaiku.webrtc.dtls.DtlsCredentials;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.DatagramPacket;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/** The WebRTC Direct transport with a dialer for tests, which is made of the listener's parts. */
final class DialingTransport implements Transport {
  private static final AtomicInteger DIALS = new AtomicInteger();

  /** Creates the DTLS handshake of a dial. */
  volatile Function<DtlsCredentials, DtlsClient> clients = DtlsClient::new;

  /** The ICE username fragment of the last dial. */
  volatile String ufrag;

  private final TransportEnvironment environment;
  private final Transport listeners;
  private final DtlsCredentials credentials;
  private final ChannelRegistry sockets = new ChannelRegistry();

  DialingTransport(TransportEnvironment environment) {
    SctpLog.quiet();
    this.environment = environment;
    this.listeners = new WebRtcDirectProvider().create(environment);
    this.credentials = new DtlsCredentials(environment.identity());
  }

  @Override
  public String name() {
    return listeners.name();
  }

  @Override
  public boolean dials(Multiaddr address) {
    return listens(address);
  }

  @Override
  public boolean listens(Multiaddr address) {
    return listeners.listens(address);
  }

  @Override
  public CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
    return listeners.listen(address, inbound);
  }

  @Override
  public PendingDial dial(Dial dial) {
    if (!dials(dial.address())) {
      return listeners.dial(dial);
    }
    Attempt attempt = new Attempt(dial);
    if (sockets.isClosing()) {
      attempt.onFailure(new TransportException.TransportClosed(name()));
    } else {
      var bootstrap = WebRtcDirectTransport.bootstrap(environment, attempt.to).handler(attempt);
      attempt.socket = bootstrap.connect(attempt.to).channel();
      sockets.add(attempt.socket, () -> attempt.socket.eventLoop().execute(attempt::shutDown));
    }
    return attempt;
  }

  @Override
  public CompletionStage<Void> close() {
    return sockets.close().thenCombine(listeners.close(), (first, second) -> null);
  }

  private final class Attempt extends SimpleChannelInboundHandler<DatagramPacket>
      implements PendingDial, WebRtcConnection.Owner {
    final Dial dial;
    final InetSocketAddress to;
    final CompletableFuture<Connection> result = new CompletableFuture<>();
    volatile Channel socket;
    WebRtcConnection connection;

    Attempt(Dial dial) {
      this.dial = dial;
      var hostAndPort = WebRtcDirectTransport.hostAndPort(dial.address());
      this.to = (InetSocketAddress) SocketAddresses.of(hostAndPort, Protocol.UDP).orElseThrow();
    }

    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      socket = ctx.channel();
      if (result.isDone()) {
        onClosed();
        return;
      }
      var raw =
          new RawConnection(
              socket,
              environment.newContext().get(),
              name(),
              Direction.OUTBOUND,
              Role.RESPONDER,
              WebRtcDirectTransport.addressOf((InetSocketAddress) socket.localAddress()),
              WebRtcDirectTransport.addressOf(to),
              false);
      var noise =
          new NoiseProtocol(
              environment.identity(),
              environment.network(),
              new ChaChaPoly(),
              credentials.crypto().getSecureRandom());
      ufrag = IceChecks.V1 + DIALS.incrementAndGet();
      WebRtcConnection.write(socket, IceChecks.request(ufrag), to);
      connection = new WebRtcConnection(raw, to, credentials, noise, dial.expected(), this);
      connection.start(clients.apply(credentials));
    }

    @Override
    protected void channelRead0(ChannelHandlerContext ctx, DatagramPacket packet) {
      Bytes datagram = Bytes.wrap(ByteBufUtil.getBytes(packet.content()));
      if (datagram.at(0) > 3) {
        connection.receive(datagram, to);
      }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      if (result.completeExceptionally(new TransportException.Refused(dial.address(), cause))) {
        shutDown();
      }
    }

    @Override
    public CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public void cancel() {
      if (result.completeExceptionally(new TransportException.Cancelled(dial.address()))) {
        socket.eventLoop().execute(this::shutDown);
      }
    }

    @Override
    public void onUpgraded(Connection upgraded) {
      if (!result.complete(upgraded)) {
        upgraded.close(ErrorCode.NO_ERROR, "the dial was cancelled");
      }
    }

    @Override
    public void onFailure(TransportException reason) {
      result.completeExceptionally(reason);
    }

    @Override
    public boolean onMoved(InetSocketAddress address) {
      return false;
    }

    @Override
    public void onClosed() {
      ChannelOperations.close(socket);
    }

    void shutDown() {
      if (connection == null) {
        onClosed();
      } else if (result.isDone() && !result.isCompletedExceptionally()) {
        connection.close(ErrorCode.SHUTDOWN, "the transport is closing");
      } else {
        connection.abort("the dial was cancelled");
      }
    }
  }
}
