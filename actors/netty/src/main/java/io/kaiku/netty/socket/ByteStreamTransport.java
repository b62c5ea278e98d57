package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.websocket.Encapsulation;
import io.kaiku.netty.websocket.WebSocketInitializer;
import io.kaiku.wire.pnet.NetworkKey;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.ConnectTimeoutException;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A transport over byte streams of one {@link ChannelType}, TCP, SOCKS5 or in-memory, which it
 * upgrades with a security protocol and Yamux. TCP connections may carry WebSockets.
 */
public final class ByteStreamTransport extends AbstractTransport {
  private final ChannelType channelType;
  private final EventLoopGroup loops;
  private final Supplier<List<NetworkKey>> keys;
  private final WebSocketInitializer webSockets;
  private final List<ListeningSocket> listeners = new ArrayList<>();
  private final DedicatedSockets dedicatedSockets = new DedicatedSockets(this);

  /**
   * Creates the transport of one peer.
   *
   * @param newContext creates the state that the peer's connections share on one event loop
   * @param keys supplies the currently valid pre-shared keys; empty outside a private network
   */
  public ByteStreamTransport(
      ChannelType channelType,
      EventLoopGroup loops,
      Supplier<SharedConnectionState> newContext,
      Supplier<List<NetworkKey>> keys,
      WebSocketInitializer webSockets) {
    super(newContext);
    this.channelType = channelType;
    this.loops = loops;
    this.keys = keys;
    this.webSockets = webSockets;
  }

  @Override
  public String name() {
    return channelType.name();
  }

  @Override
  public boolean listens(Multiaddr address) {
    return channelType.listens(Encapsulation.withoutSuffix(address));
  }

  @Override
  public boolean limitsHops() {
    return channelType.limitsHops();
  }

  @Override
  public boolean isProxied() {
    return channelType.isProxied();
  }

  @Override
  Optional<SocketAddress> connectAddress(Multiaddr address) {
    return channelType.connectAddress(Encapsulation.withoutSuffix(address));
  }

  @Override
  CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return channelType.bindAddress(Encapsulation.withoutSuffix(address));
  }

  @Override
  AbstractDial newDial(Dial dial) {
    return new ChannelDial(loops.next(), dial);
  }

  /** Returns the opener of dedicated sockets, or empty unless this transport dials TCP directly. */
  public Optional<DedicatedSockets> dedicatedSockets() {
    return channelType.isDirectTcp() ? Optional.of(dedicatedSockets) : Optional.empty();
  }

  ChannelType channelType() {
    return channelType;
  }

  /** Describes a connected channel as a {@link RawConnection}. */
  RawConnection rawConnection(Channel connected, Direction direction, Role role, Multiaddr remote) {
    Encapsulation encapsulation = Encapsulation.of(remote);
    return new RawConnection(
        connected,
        contextOf(connected.eventLoop()),
        encapsulation == Encapsulation.NONE ? name() : "ws",
        direction,
        role,
        channelType.addressOf(connected.localAddress()).encapsulate(encapsulation.suffix()),
        remote,
        false);
  }

  /**
   * Starts to upgrade a connected channel, replacing the calling handler with the upgrade handlers.
   */
  UpgradeHandler upgrade(
      ChannelHandlerContext ctx,
      RawConnection raw,
      ConnectionUpgrade.Offer offer,
      Optional<PeerId> expected,
      UpgradeHandler.Callback callback) {
    webSockets.addHandlers(raw);
    prepare(ctx.channel(), raw.role());
    UpgradeHandler handler = new UpgradeHandler(raw, offer, expected, callback);
    ctx.pipeline().addLast(handler);
    ctx.pipeline().remove(ctx.handler());
    return handler;
  }

  /** Sets the options of a connected channel, and adds the cipher of a private network. */
  void prepare(Channel connected, Role role) {
    channelType.onConnected(connected);
    if (!keys.get().isEmpty()) {
      connected.pipeline().addLast(new PrivateNetworkHandler(role, keys));
    }
  }

  /** Returns a channel that is connecting to a plain address, and will not be upgraded. */
  Channel connect(Multiaddr address, EventLoop loop, ChannelHandler handler) {
    Bootstrap bootstrap = new Bootstrap();
    channelType.configure(bootstrap, Dial.to(address));
    Channel channel =
        bootstrap
            .group(loop)
            .handler(handler)
            .disableResolver()
            .connect(connectAddress(address).orElseThrow())
            .channel();
    if (channel.isOpen()) {
      channels().add(channel, () -> ChannelOperations.close(channel));
    }
    return channel;
  }

  /** Shares an existing socket on that address if possible, and otherwise binds a new one. */
  @Override
  void listen(
      Multiaddr address,
      SocketAddress socketAddress,
      Inbound inbound,
      CompletableFuture<Listener> result) {
    try {
      webSockets.checkCanListen(Encapsulation.of(address));
    } catch (UnusableFileException certificate) {
      result.completeExceptionally(certificate);
      return;
    }
    Multiaddr suffix = Encapsulation.suffixOf(address);
    ListeningSocket socket;
    synchronized (listeners) {
      socket =
          listeners.stream()
              .filter(open -> open.canShare(socketAddress, inbound) && open.addSuffix(suffix))
              .findFirst()
              .orElseGet(() -> bind(socketAddress, suffix, inbound));
    }
    socket
        .bound()
        .whenComplete(
            (channel, failure) -> {
              if (failure == null) {
                result.complete(socket.listenerFor(suffix));
              } else {
                result.completeExceptionally(new TransportException.ListenFailed(address, failure));
              }
            });
  }

  private ListeningSocket bind(SocketAddress socketAddress, Multiaddr suffix, Inbound inbound) {
    ListeningSocket socket = new ListeningSocket(this, socketAddress, inbound);
    socket.addSuffix(suffix);
    listeners.add(socket);
    ServerBootstrap bootstrap = new ServerBootstrap();
    channelType.configure(bootstrap, socketAddress);
    bootstrap.group(loops).handler(new AcceptThrottle()).childHandler(socket.acceptHandler());
    ChannelFuture bound = bootstrap.bind(socketAddress);
    bound.addListener(
        done -> {
          Channel channel = bound.channel();
          Consumer<Throwable> failed =
              cause -> {
                synchronized (listeners) {
                  listeners.remove(socket);
                }
                socket.onBindFailed(cause);
              };
          if (bound.isSuccess()) {
            channels().add(channel, () -> ChannelOperations.close(channel));
            guarded(
                () -> {
                  channelType.onBound(channel);
                  socket.bound(channel);
                },
                failed.andThen(cause -> ChannelOperations.close(channel)));
          } else {
            failed.accept(bound.cause());
          }
        });
    return socket;
  }

  /**
   * Removes a listener from its socket. Returns true if it was the last one; the socket can then no
   * longer be shared.
   */
  boolean removeListener(ListeningSocket socket, Multiaddr suffix) {
    synchronized (listeners) {
      return socket.removeSuffix(suffix) && listeners.remove(socket);
    }
  }

  private final class ChannelDial extends AbstractDial {
    private @Nullable SocketAddress target;
    private @Nullable Channel channel;

    private @Nullable SecurityAttempts attempts;
    private @Nullable UpgradeHandler upgrade;

    ChannelDial(EventLoop loop, Dial dial) {
      super(dial);
      this.loop = loop;
    }

    @Override
    @Nullable Channel channel() {
      return channel;
    }

    @Override
    public void cancel() {
      onLoop(() -> onFailure(new TransportException.Cancelled(dial.address())));
    }

    @Override
    void start(SocketAddress socketAddress) {
      onLoop(() -> connect(socketAddress));
    }

    /**
     * Retries with the next security protocol if possible; otherwise fails the dial and closes its
     * channel.
     */
    @Override
    public void onFailure(TransportException failure) {
      if (attempts != null && attempts.advance(failure, upgrade != null && upgrade.hasReceived())) {
        connect(Objects.requireNonNull(target));
        return;
      }
      Channel connecting = channel;
      if (result.completeExceptionally(attempts == null ? failure : attempts.cause(failure))
          && connecting != null
          && (connecting.isActive() || channelType.canCloseWhileConnecting())) {
        ChannelOperations.close(connecting);
      }
    }

    private void connect(SocketAddress socketAddress) {
      if (result.isDone()) {
        return;
      }
      target = socketAddress;
      Bootstrap bootstrap = new Bootstrap();
      channelType.configure(bootstrap, dial);
      bootstrap
          .group(loop())
          .handler(new ConnectHandler())
          .remoteAddress(socketAddress)
          .disableResolver();
      ChannelFuture connected = bootstrap.connect();
      channel = connected.channel();
      channels()
          .add(
              connected.channel(),
              () -> onLoop(() -> onFailure(new TransportException.TransportClosed(name()))));
      connected.addListener(
          done -> {
            if (!connected.isSuccess()) {
              channels().remove(connected.channel());
              connectFailed(channelType.connectFailure(connected.cause()));
            }
          });
    }

    /** Returns whether this is a direct TCP dial that can be repeated, unlike a hole punch. */
    private boolean isOrdinaryTcp() {
      return channelType.isDirectTcp()
          && dial.fromPort() <= 0
          && Encapsulation.of(dial.address().withoutPeerId()) == Encapsulation.NONE;
    }

    private void connectFailed(Throwable cause) {
      long timeoutMs = contextOf(loop()).config().timeouts().connectMs();
      onFailure(
          cause instanceof ConnectTimeoutException
              ? new TransportException.DialTimeout(dial.address(), "the connection", timeoutMs)
              : new TransportException.Refused(dial.address(), cause));
    }

    /**
     * The initial handler of a dialed channel. Starts the upgrade once the channel is connected.
     */
    private final class ConnectHandler extends ChannelDuplexHandler {
      @Override
      public void connect(
          ChannelHandlerContext ctx, SocketAddress to, SocketAddress from, ChannelPromise promise) {
        channelType.connect(
            ctx.channel(),
            dial,
            () -> ChannelOperations.ignoreResult(ctx.connect(to, from, promise)));
      }

      @Override
      public void channelActive(ChannelHandlerContext ctx) {
        if (result.isDone()) {
          ChannelOperations.close(ctx);
          return;
        }
        Multiaddr remote = dial.address().withoutPeerId();
        RawConnection raw = rawConnection(ctx.channel(), Direction.OUTBOUND, dial.role(), remote);
        if (attempts == null && dial.role() == Role.INITIATOR) {
          attempts = new SecurityAttempts(raw.context(), isOrdinaryTcp());
        }
        ConnectionUpgrade.Offer offer = attempts == null ? raw.context().offer() : attempts.offer();
        upgrade = upgrade(ctx, raw, offer, dial.expected(), ChannelDial.this);
        if (attempts != null && attempts.isOptional()) {
          upgrade.expectRejection();
        }
      }

      /** Fails the dial, since no other handler is installed yet. */
      @Override
      public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        onFailure(new TransportException.Refused(dial.address(), cause));
        ChannelOperations.close(ctx);
      }
    }
  }
}
