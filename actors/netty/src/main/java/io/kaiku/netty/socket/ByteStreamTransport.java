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
import io.kaiku.netty.connection.EventLoopContext;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.connection.UpgradeHandler.Outcome;
import io.kaiku.netty.engine.Channels;
import io.kaiku.netty.websocket.Encapsulation;
import io.kaiku.netty.websocket.WebSocketInitializer;
import io.kaiku.wire.pnet.NetworkKey;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFuture;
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
 * A transport whose connections are Netty channels of one kind; those of TCP may carry WebSockets.
 */
public final class ByteStreamTransport extends AbstractTransport {
  private final ChannelType medium;
  private final EventLoopGroup loops;
  private final Supplier<List<NetworkKey>> keys;
  private final WebSocketInitializer webSockets;
  private final List<ListeningSocket> listeners = new ArrayList<>();

  /**
   * A transport of one peer.
   *
   * @param newContext makes what the peer's connections share on one event loop
   * @param keys of the private network as they are now; none: it is no private network
   */
  public ByteStreamTransport(
      ChannelType medium,
      EventLoopGroup loops,
      Supplier<EventLoopContext> newContext,
      Supplier<List<NetworkKey>> keys,
      WebSocketInitializer webSockets) {
    super(newContext);
    this.medium = medium;
    this.loops = loops;
    this.keys = keys;
    this.webSockets = webSockets;
  }

  @Override
  public String name() {
    return medium.name();
  }

  @Override
  public boolean listens(Multiaddr address) {
    return medium.listens(Encapsulation.socketOf(address));
  }

  @Override
  public boolean limitsHops() {
    return medium.limitsHops();
  }

  @Override
  Optional<SocketAddress> connectAddress(Multiaddr address) {
    return medium.connectAddress(Encapsulation.socketOf(address));
  }

  @Override
  CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return medium.bindAddress(Encapsulation.socketOf(address));
  }

  @Override
  Dialing dialing(Dial dial) {
    return new ChannelDialing(loops.next(), dial);
  }

  ChannelType medium() {
    return medium;
  }

  /** What a connected channel is to those above. */
  RawConnection pipe(Channel connected, Direction direction, Role role, Multiaddr remote) {
    Encapsulation wrapping = Encapsulation.of(remote);
    return new RawConnection(
        connected,
        contextOf(connected.eventLoop()),
        wrapping == Encapsulation.NONE ? name() : "ws",
        direction,
        role,
        medium.addressOf(connected.localAddress()).encapsulate(wrapping.end()),
        remote,
        false);
  }

  /** Begins the upgrade of a channel that is connected, in place of the handler that saw it. */
  void upgrade(
      ChannelHandlerContext ctx,
      RawConnection pipe,
      ConnectionUpgrade.Offer offer,
      Optional<PeerId> expected,
      Outcome outcome) {
    medium.connected(ctx.channel());
    webSockets.wrap(pipe);
    if (!keys.get().isEmpty()) {
      ctx.pipeline().addLast(new PrivateNetworkHandler(pipe.role(), keys));
    }
    ctx.pipeline().addLast(new UpgradeHandler(pipe, offer, expected, outcome));
    ctx.pipeline().remove(ctx.handler());
  }

  /** Listens on the socket that is bound there already, if both can share it, or binds another. */
  @Override
  void listen(
      Multiaddr address, SocketAddress where, Inbound inbound, CompletableFuture<Listener> result) {
    try {
      webSockets.checkListening(Encapsulation.of(address));
    } catch (UnusableFileException certificate) {
      result.completeExceptionally(certificate);
      return;
    }
    Multiaddr end = Encapsulation.endOf(address);
    ListeningSocket socket;
    synchronized (listeners) {
      socket =
          listeners.stream()
              .filter(open -> open.shares(where, inbound) && open.add(end))
              .findFirst()
              .orElseGet(() -> bind(where, end, inbound));
    }
    socket
        .bound()
        .whenComplete(
            (channel, failure) -> {
              if (failure == null) {
                result.complete(socket.at(end));
              } else {
                result.completeExceptionally(new TransportException.ListenFailed(address, failure));
              }
            });
  }

  private ListeningSocket bind(SocketAddress where, Multiaddr end, Inbound inbound) {
    ListeningSocket socket = new ListeningSocket(this, where, inbound);
    socket.add(end);
    listeners.add(socket);
    ServerBootstrap bootstrap = new ServerBootstrap();
    medium.configure(bootstrap, where);
    bootstrap.group(loops).childHandler(socket.accepting());
    ChannelFuture bound = bootstrap.bind(where);
    bound.addListener(
        done -> {
          Channel channel = bound.channel();
          Consumer<Throwable> failed =
              cause -> {
                synchronized (listeners) {
                  listeners.remove(socket);
                }
                socket.failed(cause);
              };
          if (bound.isSuccess()) {
            sockets().add(channel, () -> Channels.close(channel));
            guarded(
                () -> {
                  medium.bound(channel);
                  socket.bound(channel);
                },
                failed.andThen(cause -> Channels.close(channel)));
          } else {
            failed.accept(bound.cause());
          }
        });
    return socket;
  }

  /** Ends a listener; returns whether it was the last of its socket, which then nobody joins. */
  boolean leave(ListeningSocket socket, Multiaddr end) {
    synchronized (listeners) {
      return socket.remove(end) && listeners.remove(socket);
    }
  }

  private final class ChannelDialing extends Dialing {
    private @Nullable SocketAddress target;
    private @Nullable Channel channel;

    /**
     * Which security protocol is tried. Its handshake begins together with the proposal, which
     * saves a round trip; who does not speak it is dialed again.
     */
    private int security;

    ChannelDialing(EventLoop loop, Dial dial) {
      super(dial);
      this.loop = loop;
    }

    @Override
    @Nullable Channel channel() {
      return channel;
    }

    @Override
    public void cancel() {
      onLoop(() -> failed(new TransportException.Cancelled(dial.address())));
    }

    @Override
    void begin(SocketAddress where) {
      onLoop(() -> connect(where));
    }

    /** Ends the dial, if it has not ended, and releases all it holds. */
    @Override
    public void failed(TransportException why) {
      if (why instanceof TransportException.NoCommonSecurity
          && ++security < contextOf(loop()).offer().securities().size()
          && contextOf(loop()).offer().securities().get(security).isAvailable()) {
        connect(Objects.requireNonNull(target));
        return;
      }
      Channel dialing = channel;
      if (result.completeExceptionally(why)
          && dialing != null
          && (dialing.isActive() || medium.abandonsConnects())) {
        Channels.close(dialing);
      }
    }

    private void connect(SocketAddress where) {
      if (result.isDone()) {
        return;
      }
      target = where;
      Bootstrap bootstrap = new Bootstrap();
      medium.configure(bootstrap, dial);
      bootstrap.group(loop()).handler(new Connected()).remoteAddress(where).disableResolver();
      ChannelFuture connected = bootstrap.connect();
      channel = connected.channel();
      sockets()
          .add(
              connected.channel(),
              () -> onLoop(() -> failed(new TransportException.TransportClosed(name()))));
      connected.addListener(
          done -> {
            if (!connected.isSuccess()) {
              sockets().remove(connected.channel());
              connectFailed(connected.cause());
            }
          });
    }

    private void connectFailed(Throwable cause) {
      long afterMs = contextOf(loop()).config().timeouts().connectMs();
      failed(
          cause instanceof ConnectTimeoutException
              ? new TransportException.DialTimeout(dial.address(), "the connection", afterMs)
              : new TransportException.Refused(dial.address(), cause));
    }

    /** The first handler: begins the upgrade when the channel is connected. */
    private final class Connected extends ChannelDuplexHandler {
      @Override
      public void connect(
          ChannelHandlerContext ctx, SocketAddress to, SocketAddress from, ChannelPromise promise) {
        medium.connect(
            ctx.channel(), dial, () -> Channels.unwatched(ctx.connect(to, from, promise)));
      }

      @Override
      public void channelActive(ChannelHandlerContext ctx) {
        if (result.isDone()) {
          Channels.close(ctx);
          return;
        }
        Multiaddr remote = dial.address().withoutPeerId();
        RawConnection pipe = pipe(ctx.channel(), Direction.OUTBOUND, dial.role(), remote);
        ConnectionUpgrade.Offer all = pipe.context().offer();
        ConnectionUpgrade.Offer offer = dial.role() == Role.INITIATOR ? all.only(security) : all;
        upgrade(ctx, pipe, offer, dial.expected(), ChannelDialing.this);
      }

      /** Nobody else would end the dial. */
      @Override
      public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        failed(new TransportException.Refused(dial.address(), cause));
        Channels.close(ctx);
      }
    }
  }
}
