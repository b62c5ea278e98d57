package io.kaiku.webrtc;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.socket.SocketAddresses;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.webrtc.core.IceLite;
import io.kaiku.webrtc.dtls.CookieExchange;
import io.kaiku.webrtc.dtls.DtlsCredentials;
import io.kaiku.webrtc.dtls.DtlsServer;
import io.kaiku.webrtc.dtls.DtlsSession;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.DatagramPacket;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.bouncycastle.tls.DTLSRequest;
import org.jspecify.annotations.Nullable;

/**
 * One listening UDP port, which separates STUN from DTLS (RFC 7983) and routes the latter to its
 * connection. Confined to the socket's event loop, except for the methods of {@link Listener}.
 *
 * <p>A connection is created only once DTLS's cookie has proved the sender's address and admission
 * has been granted. It is found by that address, or else by the ICE username fragment, which a
 * dialer uses on all of its addresses.
 */
final class WebRtcEndpoint extends ChannelInboundHandlerAdapter implements Listener {
  static final int MAX_HANDSHAKES = 64;

  /** The age at which a handshake is aborted in favour of a new one, when no more can start. */
  private static final long SLOW_HANDSHAKE_NANOS = TimeUnit.SECONDS.toNanos(3);

  private final TransportEnvironment environment;
  private final SharedConnectionState context;
  private final DtlsCredentials credentials;
  private final NoiseProtocol noise;
  private final CookieExchange cookies;
  private final IceLite ice = new IceLite();
  private final Map<InetSocketAddress, Route> byAddress = new HashMap<>();
  private final Map<Bytes, Route> byUfrag = new HashMap<>();
  private final SequencedSet<Route> handshakes = new LinkedHashSet<>();
  private volatile @Nullable Channel channel;

  /** Receives new connections; null once the listener is closed. */
  private @Nullable Inbound inbound;

  WebRtcEndpoint(TransportEnvironment environment, Inbound inbound) {
    this.environment = environment;
    this.inbound = inbound;
    this.context = environment.newContext().get();
    this.credentials = new DtlsCredentials(environment.identity());
    this.cookies = new CookieExchange(credentials.crypto());
    this.noise =
        new NoiseProtocol(
            environment.identity(),
            environment.network(),
            new ChaChaPoly(),
            credentials.crypto().getSecureRandom());
  }

  @Override
  public List<Multiaddr> addresses() {
    InetSocketAddress bound = localAddress();
    Multiaddr hash = Multiaddr.of(List.of(credentials.hash()));
    boolean ip6Only = environment.engine().ip6OnlyOption().isPresent();
    return SocketAddresses.reachableIps(bound.getAddress(), ip6Only).stream()
        .map(ip -> WebRtcDirectTransport.addressOf(new InetSocketAddress(ip, bound.getPort())))
        .map(address -> address.encapsulate(hash))
        .toList();
  }

  /** Stops accepting. The port stays open as long as it has connections, and refuses new ones. */
  @Override
  public CompletionStage<Void> close() {
    CompletableFuture<Void> result = new CompletableFuture<>();
    Runnable task =
        () -> {
          stopAccepting();
          if (byAddress.isEmpty()) {
            channel().closeFuture().addListener(closed -> result.complete(null));
          } else {
            result.complete(null);
          }
        };
    return onLoop(task) ? result : CompletableFuture.completedFuture(null);
  }

  /** Closes all connections, and then the socket. May be called from any thread. */
  void shutDown() {
    onLoop(
        () -> {
          stopAccepting();
          for (Route route : List.copyOf(byAddress.values())) {
            route.connection.close(ErrorCode.SHUTDOWN, "the transport is closing");
          }
        });
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    channel = ctx.channel();
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    DatagramPacket packet = (DatagramPacket) message;
    InetSocketAddress sender = packet.sender();
    Bytes datagram = Bytes.wrap(ByteBufUtil.getBytes(packet.content()));
    packet.release();
    if (datagram.isEmpty() || datagram.size() > DtlsSession.MAX_DATAGRAM || sender.getPort() == 0) {
      return;
    }
    int first = datagram.unsignedAt(0);
    if (first <= 3) {
      onStun(datagram, sender);
    } else if (first >= 20 && first <= 63) {
      onDtls(datagram, sender);
    }
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    ctx.flush();
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    inbound = null;
    List.copyOf(byAddress.values()).forEach(route -> route.connection.abort("the socket closed"));
  }

  /** Keeps the socket open: an I/O error concerns one datagram, and a bug one connection. */
  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (!(cause instanceof IOException)) {
      report("listener.internal_error", localAddress(), cause.toString());
    }
  }

  private void onStun(Bytes request, InetSocketAddress sender) {
    try {
      WebRtcConnection.write(channel(), ice.respond(request, sender), sender);
    } catch (MalformedException e) {
      report("listener.invalid_stun", sender, String.valueOf(e.getMessage()));
      return;
    }
    Route route = byAddress.get(sender);
    if (route != null) {
      route.learnUfrag();
    }
  }

  private void onDtls(Bytes datagram, InetSocketAddress sender) {
    Route route = byAddress.get(sender);
    if (route == null) {
      route = byUfrag.get(ice.ufragOf(sender));
    }
    if (route != null) {
      route.connection.receive(datagram, sender);
      return;
    }
    CookieExchange.VerifiedHello hello =
        cookies.receive(
            datagram,
            sender,
            System.nanoTime(),
            reply -> WebRtcConnection.write(channel(), reply, sender));
    if (hello != null
        && hasRoom(sender)
        && (inbound == null || !new Route(inbound, sender).start(hello.request()))) {
      WebRtcConnection.write(channel(), hello.refusal(), sender);
    }
  }

  /**
   * Returns whether another handshake may start, if necessary in place of a slow one. If not, the
   * dialer repeats its ClientHello.
   */
  private boolean hasRoom(InetSocketAddress sender) {
    if (handshakes.size() < MAX_HANDSHAKES) {
      return true;
    }
    report("listener.busy", sender, MAX_HANDSHAKES + " WebRTC handshakes are in progress");
    return System.nanoTime() - handshakes.getFirst().startNanos >= SLOW_HANDSHAKE_NANOS;
  }

  private void stopAccepting() {
    inbound = null;
    List.copyOf(handshakes).forEach(route -> route.connection.abort("the listener closed"));
    closeIfUnused();
  }

  private void closeIfUnused() {
    if (inbound == null && byAddress.isEmpty()) {
      ChannelOperations.close(channel().flush());
    }
  }

  /** Runs a task on the event loop. Returns false if the loop has terminated. */
  private boolean onLoop(Runnable task) {
    try {
      channel().eventLoop().execute(task);
      return true;
    } catch (RejectedExecutionException loopTerminated) {
      return false;
    }
  }

  private void report(String incident, InetSocketAddress remote, String detail) {
    context.observer().onIncident(incident, WebRtcDirectTransport.addressOf(remote), detail);
  }

  private InetSocketAddress localAddress() {
    return (InetSocketAddress) channel().localAddress();
  }

  private Channel channel() {
    return Objects.requireNonNull(channel, "channel");
  }

  /** The entries of one connection in this endpoint's tables, and its admission permit. */
  private final class Route implements WebRtcConnection.Owner {
    final long startNanos = System.nanoTime();
    final RawConnection raw;
    final WebRtcConnection connection;
    private final Inbound receiver;
    private Inbound.@Nullable Permit permit;
    private InetSocketAddress address;
    private @Nullable Bytes ufrag;

    Route(Inbound receiver, InetSocketAddress address) {
      this.receiver = receiver;
      this.address = address;
      this.raw =
          new RawConnection(
              channel(),
              context,
              WebRtcDirectTransport.NAME,
              Direction.INBOUND,
              Role.INITIATOR,
              WebRtcDirectTransport.addressOf(QuicTransport.sourceAddress(address, localAddress())),
              WebRtcDirectTransport.addressOf(address),
              false);
      this.connection =
          new WebRtcConnection(raw, address, credentials, noise, Optional.empty(), this);
    }

    /** Requests admission, and starts the handshake if it is granted. */
    boolean start(DTLSRequest hello) {
      try {
        permit = receiver.admit(raw.remote(), () -> onLoop(this::evict)).orElse(null);
      } catch (RuntimeException thrown) {
        raw.reportIncident("listener.internal_error", thrown.toString());
      }
      if (permit == null) {
        return false;
      }
      if (handshakes.size() >= MAX_HANDSHAKES) {
        handshakes
            .getFirst()
            .connection
            .abort("the handshake was aborted in favour of a newer one");
      }
      byAddress.put(address, this);
      handshakes.add(this);
      learnUfrag();
      connection.start(new DtlsServer(credentials, hello, context.config().timeouts().upgradeMs()));
      return true;
    }

    void learnUfrag() {
      Bytes current = ice.ufragOf(address);
      if (ufrag == null && current != null && byUfrag.putIfAbsent(current, this) == null) {
        ufrag = current;
      }
    }

    @Override
    public void onUpgraded(Connection upgraded) {
      handshakes.remove(this);
      Inbound.Permit granted = Objects.requireNonNull(permit);
      permit = null;
      try {
        receiver.connected(upgraded, granted);
      } catch (RuntimeException thrown) {
        upgraded.close(ErrorCode.NO_ERROR, "the connection handler threw " + thrown);
        granted.release();
      }
    }

    @Override
    public void onFailure(TransportException reason) {
      handshakes.remove(this);
      if (permit != null) {
        permit.release();
      }
    }

    @Override
    public boolean onMoved(InetSocketAddress newAddress) {
      if (byAddress.putIfAbsent(newAddress, this) != null) {
        return false;
      }
      byAddress.remove(address);
      address = newAddress;
      return true;
    }

    @Override
    public void onClosed() {
      byAddress.remove(address, this);
      byUfrag.remove(ufrag, this);
      closeIfUnused();
    }

    private void evict() {
      connection.abort("the connection was evicted");
    }
  }
}
