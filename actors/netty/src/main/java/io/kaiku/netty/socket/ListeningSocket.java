package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.Channels;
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
 * A listening socket, and the handshakes of what it has accepted. Several listeners may share it:
 * one for plain connections, and others for WebSockets.
 */
final class ListeningSocket {
  private final ByteStreamTransport transport;
  private final SocketAddress where;
  private final Inbound inbound;

  /** What the addresses of the listeners have behind the port; empty for plain connections. */
  private final Set<Multiaddr> ends = new CopyOnWriteArraySet<>();

  private final Set<Channel> halfOpen = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Channel> bound = new CompletableFuture<>();
  private volatile boolean isClosed;

  ListeningSocket(ByteStreamTransport transport, SocketAddress where, Inbound inbound) {
    this.transport = transport;
    this.where = where;
    this.inbound = inbound;
  }

  /** Whether who wants to listen at an address may do so here; a free port is always another. */
  boolean shares(SocketAddress wanted, Inbound receiver) {
    Channel listening = bound.getNow(null);
    SocketAddress at = listening == null ? where : listening.localAddress();
    boolean free = wanted instanceof InetSocketAddress inet && inet.getPort() == 0;
    return !free && at.equals(wanted) && inbound.equals(receiver);
  }

  /** Takes connections of one more kind; false if it takes them already. */
  boolean add(Multiaddr end) {
    return ends.add(end);
  }

  /** Returns whether it takes none any more. */
  boolean remove(Multiaddr end) {
    return ends.remove(end) && ends.isEmpty();
  }

  /** The listening channel, as soon as it is bound. */
  CompletionStage<Channel> bound() {
    return bound;
  }

  void bound(Channel listening) {
    listening.pipeline().addLast(new Failing());
    bound.complete(listening);
  }

  void failed(Throwable cause) {
    bound.completeExceptionally(cause);
  }

  /** The listener of one kind, on a socket that is bound. */
  Listener at(Multiaddr end) {
    return new Entrance(bound.join(), end);
  }

  /** The first handler of accepted channels: asks the gate before there is any state. */
  ChannelHandler accepting() {
    return new Accepting();
  }

  /** Ends a connection, as far as it has come, as if it were lost. */
  private static void giveWay(Channel accepted) {
    accepted.pipeline().fireExceptionCaught(new IOException("it gave way to a newer connection"));
  }

  private void upgrade(ChannelHandlerContext ctx, Encapsulation wrapping, HalfOpen outcome) {
    Multiaddr remote = transport.medium().addressOf(ctx.channel().remoteAddress());
    RawConnection pipe =
        transport.pipe(
            ctx.channel(), Direction.INBOUND, Role.RESPONDER, remote.encapsulate(wrapping.end()));
    transport.upgrade(ctx, pipe, pipe.context().offer(), Optional.empty(), outcome);
  }

  private void tell(String incident, Channel at, SocketAddress whose, String detail) {
    transport
        .contextOf(at.eventLoop())
        .events()
        .onIncident(incident, transport.medium().addressOf(whose), detail);
  }

  private final class Entrance implements Listener {
    private final Channel channel;
    private final Multiaddr end;
    private final AtomicBoolean closing = new AtomicBoolean();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();

    Entrance(Channel channel, Multiaddr end) {
      this.channel = channel;
      this.end = end;
    }

    @Override
    public List<Multiaddr> addresses() {
      return transport.medium().dialable(channel.localAddress()).stream()
          .map(socket -> socket.encapsulate(end))
          .toList();
    }

    /** The socket closes with the last of its listeners, and with it the handshakes under way. */
    @Override
    public CompletionStage<Void> close() {
      if (closing.compareAndSet(false, true)) {
        if (transport.leave(ListeningSocket.this, end)) {
          isClosed = true;
          channel.close().addListener(done -> ended());
        } else {
          closed.complete(null);
        }
      }
      return closed.minimalCompletionStage();
    }

    private void ended() {
      halfOpen.forEach(Channels::close);
      closed.complete(null);
    }

    @Override
    public String toString() {
      return "listener at " + addresses();
    }
  }

  @ChannelHandler.Sharable
  private final class Accepting extends ChannelInboundHandlerAdapter {
    @Override
    public void channelActive(ChannelHandlerContext ctx) {
      Channel accepted = ctx.channel();
      Multiaddr remote = transport.medium().addressOf(accepted.remoteAddress());
      Optional<Inbound.Permit> permit = inbound.admit(remote, () -> giveWay(accepted));
      if (permit.isEmpty()) {
        Channels.close(ctx);
        return;
      }
      transport.sockets().add(accepted, () -> Channels.close(accepted));
      halfOpen.add(accepted);
      HalfOpen outcome =
          new HalfOpen(
              transport.sockets(),
              accepted,
              inbound,
              permit.get(),
              () -> halfOpen.remove(accepted));
      Set<Encapsulation> kinds = EnumSet.noneOf(Encapsulation.class);
      ends.forEach(end -> kinds.add(Encapsulation.of(end)));
      if (kinds.size() > 1) {
        ctx.pipeline().replace(this, null, new FirstBytes(kinds, outcome));
      } else {
        upgrade(ctx, kinds.stream().findFirst().orElse(Encapsulation.NONE), outcome);
      }
      if (isClosed) {
        Channels.close(accepted);
      }
    }

    /** A gate that throws, or a bug: nobody would close the socket later. */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      Channels.close(ctx);
      tell(
          "listener.internal_error",
          ctx.channel(),
          ctx.channel().remoteAddress(),
          cause.toString());
    }
  }

  /** Tells by its first bytes of which kind a connection is, where several are taken. */
  private final class FirstBytes extends ByteToMessageDecoder {
    /** Whatever may come begins with as many; those of a private network are random. */
    private static final int ENOUGH = 6;

    private static final int GET = 0x47455420;
    private static final int HEAD = 0x48454144;

    /** A handshake, in records of TLS 1.0 as most write it, or of 1.2. */
    private static final Set<Integer> TLS = Set.of(0x160301, 0x160303);

    private static final int CLIENT_HELLO = 1;

    private final Set<Encapsulation> kinds;
    private final HalfOpen outcome;
    private @Nullable Future<?> deadline;

    FirstBytes(Set<Encapsulation> kinds, HalfOpen outcome) {
      this.kinds = kinds;
      this.outcome = outcome;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
      long withinMs =
          transport.contextOf(ctx.channel().eventLoop()).config().timeouts().upgradeMs();
      deadline =
          ctx.executor().schedule(() -> late(ctx, withinMs), withinMs, TimeUnit.MILLISECONDS);
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
      if (in.readableBytes() >= ENOUGH) {
        stopWaiting();
        Encapsulation kind = kindOf(in);
        upgrade(ctx, kinds.contains(kind) ? kind : kinds.iterator().next(), outcome);
      }
    }

    private static Encapsulation kindOf(ByteBuf in) {
      int at = in.readerIndex();
      if (TLS.contains(in.getUnsignedMedium(at)) && in.getByte(at + 5) == CLIENT_HELLO) {
        return Encapsulation.SECURE_WEB_SOCKET;
      }
      boolean http = in.getInt(at) == GET || in.getInt(at) == HEAD;
      return http ? Encapsulation.WEB_SOCKET : Encapsulation.NONE;
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
      stopWaiting();
      outcome.over();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      Channels.close(ctx);
    }

    private void late(ChannelHandlerContext ctx, long afterMs) {
      Channel silent = ctx.channel();
      String detail = "after " + afterMs + " ms, before its first bytes";
      tell("upgrade.timeout", silent, silent.remoteAddress(), detail);
      Channels.close(ctx);
    }

    private void stopWaiting() {
      if (deadline != null) {
        deadline.cancel(false);
      }
    }
  }

  /** The last handler of the listening channel; Netty has let it rest for a second before. */
  private final class Failing extends ChannelInboundHandlerAdapter {
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
      Channel listening = ctx.channel();
      tell("listener.accept_failed", listening, listening.localAddress(), cause.toString());
    }
  }

  /** An accepted channel until it is handed over, or gives its permit back. */
  static final class HalfOpen implements UpgradeHandler.Outcome {
    private final ChannelRegistry sockets;
    private final Channel accepted;
    private final Inbound inbound;
    private final Inbound.Permit permit;
    private final Runnable over;

    HalfOpen(
        ChannelRegistry sockets,
        Channel accepted,
        Inbound inbound,
        Inbound.Permit permit,
        Runnable over) {
      this.sockets = sockets;
      this.accepted = accepted;
      this.inbound = inbound;
      this.permit = permit;
      this.over = over;
    }

    @Override
    public void upgraded(Connection connection) {
      sockets.upgraded(accepted, connection);
      over.run();
      try {
        inbound.connected(connection, permit);
      } catch (RuntimeException thrown) {
        connection.close(ErrorCode.NO_ERROR, "the handler of connections threw " + thrown);
        permit.release();
      }
    }

    @Override
    public void failed(TransportException why) {
      over();
    }

    /** It is closed, or about to be. */
    void over() {
      over.run();
      accepted.closeFuture().addListener(closed -> permit.release());
    }
  }
}
