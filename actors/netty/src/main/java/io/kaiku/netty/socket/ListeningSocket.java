package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.websocket.Encapsulation;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * A server socket and its accepted connections that are still being upgraded. Several listeners may
 * share it, one for each {@link Encapsulation}: plain, WebSocket and secure WebSocket.
 */
final class ListeningSocket {
  private final ByteStreamTransport transport;
  private final SocketAddress socketAddress;
  private final Inbound inbound;

  /** The address suffix of each listener, such as {@code /ws}; an empty multiaddr for plain TCP. */
  private final Set<Multiaddr> suffixes = new CopyOnWriteArraySet<>();

  private final Set<Channel> halfOpen = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Channel> bound = new CompletableFuture<>();
  private volatile boolean isClosed;

  ListeningSocket(ByteStreamTransport transport, SocketAddress socketAddress, Inbound inbound) {
    this.transport = transport;
    this.socketAddress = socketAddress;
    this.inbound = inbound;
  }

  /** Returns whether a new listener may share this socket. Port 0 always gets a new socket. */
  boolean canShare(SocketAddress wanted, Inbound receiver) {
    Channel listening = bound.getNow(null);
    SocketAddress at = listening == null ? socketAddress : listening.localAddress();
    boolean ephemeral = wanted instanceof InetSocketAddress inet && inet.getPort() == 0;
    return !ephemeral && at.equals(wanted) && inbound.equals(receiver);
  }

  /**
   * Registers the multiaddr suffix of a listener, such as {@code /ws}. Returns false if another
   * listener on this socket already uses that suffix.
   */
  boolean addSuffix(Multiaddr suffix) {
    return suffixes.add(suffix);
  }

  /** Unregisters the multiaddr suffix of a listener. Returns true if no listener remains. */
  boolean removeSuffix(Multiaddr suffix) {
    return suffixes.remove(suffix) && suffixes.isEmpty();
  }

  /** Returns a future that completes with the server channel once it is bound. */
  CompletionStage<Channel> bound() {
    return bound;
  }

  void bound(Channel listening) {
    listening.pipeline().addLast(new AcceptErrorHandler());
    bound.complete(listening);
  }

  void onBindFailed(Throwable cause) {
    bound.completeExceptionally(cause);
  }

  /** Returns the listener for a suffix. The socket must be bound. */
  Listener listenerFor(Multiaddr suffix) {
    return new SuffixListener(bound.join(), suffix);
  }

  /**
   * Returns the initial handler of accepted channels, which requests admission before allocating
   * state.
   */
  ChannelHandler acceptHandler() {
    return new AcceptHandler();
  }

  /** Drops an accepted connection, at any point of its upgrade, as if the network had failed. */
  private static void evict(Channel accepted) {
    accepted.pipeline().fireExceptionCaught(new IOException("evicted to admit a newer connection"));
  }

  private void upgrade(
      ChannelHandlerContext ctx, Encapsulation encapsulation, InboundUpgrade callback) {
    Multiaddr remote = transport.channelType().addressOf(ctx.channel().remoteAddress());
    RawConnection raw =
        transport.rawConnection(
            ctx.channel(),
            Direction.INBOUND,
            Role.RESPONDER,
            remote.encapsulate(encapsulation.suffix()));
    UpgradeHandler handler =
        transport.upgrade(ctx, raw, raw.context().offer(), Optional.empty(), callback);
    if (encapsulation == Encapsulation.NONE) {
      Runnable onTaken =
          () -> {
            handler.abandon();
            callback.onTaken();
          };
      transport
          .dedicatedSockets()
          .ifPresent(sockets -> sockets.watch(raw.channel(), handler, onTaken));
    }
  }

  private void reportIncident(String incident, Channel at, SocketAddress address, String detail) {
    transport
        .contextOf(at.eventLoop())
        .observer()
        .onIncident(incident, transport.channelType().addressOf(address), detail);
  }

  private final class SuffixListener implements Listener {
    private final Channel channel;
    private final Multiaddr suffix;
    private final AtomicBoolean closing = new AtomicBoolean();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();

    SuffixListener(Channel channel, Multiaddr suffix) {
      this.channel = channel;
      this.suffix = suffix;
    }

    @Override
    public List<Multiaddr> addresses() {
      return transport.channelType().listenAddresses(channel.localAddress()).stream()
          .map(socket -> socket.encapsulate(suffix))
          .toList();
    }

    /**
     * Closes this listener. The last one also closes the socket and aborts upgrades in progress.
     */
    @Override
    public CompletionStage<Void> close() {
      if (closing.compareAndSet(false, true)) {
        if (transport.removeListener(ListeningSocket.this, suffix)) {
          isClosed = true;
          channel.close().addListener(done -> onChannelClosed());
        } else {
          closed.complete(null);
        }
      }
      return closed.minimalCompletionStage();
    }

    private void onChannelClosed() {
      halfOpen.forEach(ChannelOperations::close);
      closed.complete(null);
    }

    @Override
    public String toString() {
      return "listener at " + addresses();
    }
  }

  @ChannelHandler.Sharable
  private final class AcceptHandler extends ChannelInboundHandlerAdapter {
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      Channel accepted = ctx.channel();
      Multiaddr remote = transport.channelType().addressOf(accepted.remoteAddress());
      Optional<Inbound.Permit> permit = inbound.admit(remote, () -> evict(accepted));
      if (permit.isEmpty()) {
        ChannelOperations.close(ctx);
        return;
      }
      transport.channels().add(accepted, () -> ChannelOperations.close(accepted));
      halfOpen.add(accepted);
      InboundUpgrade callback =
          new InboundUpgrade(
              transport.channels(),
              accepted,
              inbound,
              permit.get(),
              () -> halfOpen.remove(accepted));
      Set<Encapsulation> kinds = EnumSet.noneOf(Encapsulation.class);
      suffixes.forEach(suffix -> kinds.add(Encapsulation.of(suffix)));
      if (kinds.size() > 1) {
        ctx.pipeline().replace(this, null, new EncapsulationDetector(kinds, callback));
      } else {
        upgrade(ctx, kinds.stream().findFirst().orElse(Encapsulation.NONE), callback);
      }
      if (isClosed) {
        ChannelOperations.close(accepted);
      }
    }

    /** Closes the channel if admission or setup throws, since no other handler would. */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      ChannelOperations.close(ctx);
      reportIncident(
          "listener.internal_error",
          ctx.channel(),
          ctx.channel().remoteAddress(),
          cause.toString());
    }
  }

  /**
   * Detects a connection's encapsulation from its first bytes, on a socket that accepts several.
   */
  private final class EncapsulationDetector extends ByteToMessageDecoder {
    /**
     * The number of bytes that detection needs. Every supported protocol starts by sending at least
     * this many. In a private network they are random.
     */
    private static final int DETECTION_BYTES = 6;

    private static final int GET = 0x47455420;
    private static final int HEAD = 0x48454144;

    /** The start of a TLS handshake record with version 1.0, which most clients send, or 1.2. */
    private static final Set<Integer> TLS_RECORD_PREFIXES = Set.of(0x160301, 0x160303);

    private static final int CLIENT_HELLO = 1;

    private final Set<Encapsulation> kinds;
    private final InboundUpgrade callback;
    private @Nullable Future<?> timeout;

    EncapsulationDetector(Set<Encapsulation> kinds, InboundUpgrade callback) {
      this.kinds = kinds;
      this.callback = callback;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
      long timeoutMs =
          transport.contextOf(ctx.channel().eventLoop()).config().timeouts().upgradeMs();
      timeout =
          ctx.executor()
              .schedule(() -> onTimeout(ctx, timeoutMs), timeoutMs, TimeUnit.MILLISECONDS);
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
      if (in.readableBytes() >= DETECTION_BYTES) {
        cancelTimeout();
        Encapsulation kind = detect(in);
        upgrade(ctx, kinds.contains(kind) ? kind : kinds.iterator().next(), callback);
      }
    }

    private static Encapsulation detect(ByteBuf in) {
      int at = in.readerIndex();
      if (TLS_RECORD_PREFIXES.contains(in.getUnsignedMedium(at))
          && in.getByte(at + 5) == CLIENT_HELLO) {
        return Encapsulation.SECURE_WEB_SOCKET;
      }
      boolean http = in.getInt(at) == GET || in.getInt(at) == HEAD;
      return http ? Encapsulation.WEB_SOCKET : Encapsulation.NONE;
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
      cancelTimeout();
      callback.abort();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      ChannelOperations.close(ctx);
    }

    private void onTimeout(ChannelHandlerContext ctx, long timeoutMs) {
      Channel silent = ctx.channel();
      String detail = "after " + timeoutMs + " ms, while waiting for the first bytes";
      reportIncident("upgrade.timeout", silent, silent.remoteAddress(), detail);
      ChannelOperations.close(ctx);
    }

    private void cancelTimeout() {
      if (timeout != null) {
        timeout.cancel(false);
      }
    }
  }

  /** Reports accept errors. Netty has already paused accepting for a second. */
  private final class AcceptErrorHandler extends ChannelInboundHandlerAdapter {
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      Channel listening = ctx.channel();
      reportIncident(
          "listener.accept_failed", listening, listening.localAddress(), cause.toString());
    }
  }
}
