package io.kaiku.webrtc;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.socket.ChannelRegistry;
import io.kaiku.netty.socket.SocketAddresses;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.webrtc.core.DataChannelSession;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOption;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.SocketProtocolFamily;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The WebRTC Direct transport, at {@code /ip4/…/udp/…/webrtc-direct}. It only listens.
 *
 * <p>The SCTP library needs Java 25. It is loaded only when a listener starts.
 */
final class WebRtcDirectTransport implements Transport {
  static final String NAME = "webrtc-direct";

  private static final Multiaddr SUFFIX = Multiaddr.of("/webrtc-direct");
  private static final int MIN_JAVA = 25;
  private static final int SOCKET_BUFFER = 4 << 20;
  private static final int RECEIVE_BUFFER = 2_048;
  private static final int MAX_DATAGRAMS_PER_READ = 32;
  private static final WriteBufferWaterMark WRITE_WATER_MARK =
      new WriteBufferWaterMark(1 << 20, 2 << 20);

  private final TransportEnvironment environment;
  private final ChannelRegistry sockets = new ChannelRegistry();

  WebRtcDirectTransport(TransportEnvironment environment) {
    this.environment = environment;
  }

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public boolean dials(Multiaddr address) {
    return false;
  }

  @Override
  public boolean listens(Multiaddr address) {
    return SocketAddresses.isHostAndPort(hostAndPort(address), Protocol.UDP);
  }

  @Override
  public CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
    if (sockets.isClosing()) {
      return CompletableFuture.failedFuture(new TransportException.TransportClosed(NAME));
    }
    if (!listens(address)) {
      return CompletableFuture.failedFuture(new TransportException.Unsupported(address));
    }
    CompletableFuture<Listener> result = new CompletableFuture<>();
    var unused =
        SocketAddresses.resolve(
                address,
                environment.resolver(),
                resolved -> SocketAddresses.of(hostAndPort(resolved), Protocol.UDP))
            .thenCompose(socket -> bind((InetSocketAddress) socket, inbound))
            .whenComplete(
                (listener, failure) -> {
                  if (failure == null) {
                    result.complete(listener);
                  } else {
                    Throwable cause = Objects.requireNonNullElse(failure.getCause(), failure);
                    result.completeExceptionally(
                        new TransportException.ListenFailed(address, cause));
                  }
                });
    return result;
  }

  @Override
  public PendingDial dial(Dial dial) {
    return new PendingDial() {
      @Override
      public CompletionStage<Connection> connection() {
        return CompletableFuture.failedFuture(new TransportException.Unsupported(dial.address()));
      }

      @Override
      public void cancel() {}
    };
  }

  @Override
  public CompletionStage<Void> close() {
    return sockets.close();
  }

  @Override
  public String toString() {
    return NAME;
  }

  static Multiaddr addressOf(InetSocketAddress socket) {
    return Multiaddr.of(socket.getAddress(), Protocol.UDP, socket.getPort()).encapsulate(SUFFIX);
  }

  /** Returns a bootstrap for a UDP socket of an address's family. */
  static Bootstrap bootstrap(TransportEnvironment environment, InetSocketAddress address) {
    boolean ip6 = address.getAddress() instanceof Inet6Address;
    Bootstrap bootstrap = new Bootstrap();
    if (ip6) {
      environment.engine().ip6OnlyOption().ifPresent(only -> bootstrap.option(only, 1));
    }
    SocketProtocolFamily family = ip6 ? SocketProtocolFamily.INET6 : SocketProtocolFamily.INET;
    return bootstrap
        .group(environment.loops())
        .channelFactory(environment.engine().datagramChannels(family))
        .option(ChannelOption.SO_RCVBUF, SOCKET_BUFFER)
        .option(ChannelOption.SO_SNDBUF, SOCKET_BUFFER)
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, WRITE_WATER_MARK)
        .option(
            ChannelOption.RECVBUF_ALLOCATOR,
            new FixedRecvByteBufAllocator(RECEIVE_BUFFER)
                .maxMessagesPerRead(MAX_DATAGRAMS_PER_READ))
        .disableResolver();
  }

  private CompletionStage<Listener> bind(InetSocketAddress address, Inbound inbound) {
    checkPlatform();
    WebRtcEndpoint endpoint = new WebRtcEndpoint(environment, inbound);
    ChannelFuture bound = bootstrap(environment, address).handler(endpoint).bind(address);
    CompletableFuture<Listener> result = new CompletableFuture<>();
    bound.addListener(
        done -> {
          if (bound.isSuccess()) {
            sockets.add(bound.channel(), endpoint::shutDown);
            result.complete(endpoint);
          } else {
            result.completeExceptionally(bound.cause());
          }
        });
    return result;
  }

  private static void checkPlatform() {
    int java = Runtime.version().feature();
    if (java < MIN_JAVA) {
      throw new IllegalStateException(
          "WebRTC Direct needs Java " + MIN_JAVA + " or newer, but this is Java " + java);
    }
    try {
      DataChannelSession.loadLibrary();
    } catch (LinkageError e) {
      throw new IllegalStateException(
          "WebRTC Direct needs com.github.auties00:sctp on the class path, not the module path,"
              + " and the module jdk.jfr: "
              + e);
    }
  }

  /**
   * Returns the components before {@code /webrtc-direct}, or an empty list if the address does not
   * end with it. Certificate hashes after it are ignored.
   */
  static List<Component> hostAndPort(Multiaddr address) {
    List<Component> parts = address.withoutPeerId().components();
    int last = parts.size() - 1;
    while (last > 0 && parts.get(last).protocol() == Protocol.CERTHASH) {
      last--;
    }
    return last > 0 && parts.get(last).protocol() == Protocol.WEBRTC_DIRECT
        ? parts.subList(0, last)
        : List.of();
  }
}
