package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.StunPorts;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.engine.IoEngine;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.DatagramPacket;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;

/**
 * Lets STUN share the QUIC listening ports: as their first handler, it extracts incoming STUN
 * packets and sends outgoing ones.
 */
@ChannelHandler.Sharable
final class StunDemultiplexer extends ChannelInboundHandlerAdapter implements StunPorts {
  private static final Multiaddr QUIC = Multiaddr.of("/quic-v1");
  private static final int HEADER_BYTES = 20;
  private static final int MAX_PACKET_BYTES = 1_280;
  private static final int MAGIC_COOKIE = 0x2112A442;

  private final IoEngine engine;
  private final List<ChannelHandlerContext> sockets = new CopyOnWriteArrayList<>();
  private final List<BiConsumer<Multiaddr, Bytes>> receivers = new CopyOnWriteArrayList<>();

  StunDemultiplexer(IoEngine engine) {
    this.engine = engine;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    sockets.add(ctx);
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    sockets.remove(ctx);
  }

  @Override
  public Runnable receive(BiConsumer<Multiaddr, Bytes> receiver) {
    receivers.add(receiver);
    return () -> receivers.remove(receiver);
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    DatagramPacket packet = (DatagramPacket) message;
    if (!isStun(packet.content())) {
      ctx.fireChannelRead(packet);
      return;
    }
    InetSocketAddress sender = packet.sender();
    Multiaddr from =
        Multiaddr.of(sender.getAddress(), Protocol.UDP, sender.getPort()).encapsulate(QUIC);
    Bytes bytes = Bytes.wrap(ByteBufUtil.getBytes(packet.content()));
    packet.release();
    receivers.forEach(receiver -> receiver.accept(from, bytes));
  }

  private static boolean isStun(ByteBuf packet) {
    int size = packet.readableBytes();
    return size >= HEADER_BYTES
        && size <= MAX_PACKET_BYTES
        && packet.getUnsignedByte(0) <= 3
        && packet.getInt(4) == MAGIC_COOKIE;
  }

  @Override
  public void send(int fromPort, Multiaddr to, Bytes packet, int hops) {
    var target = new InetSocketAddress(to.ip().orElseThrow(), to.port(Protocol.UDP).orElseThrow());
    if (hops > 0 && !(engine.supportsTtl() && to.has(Protocol.IP4))) {
      return;
    }
    for (ChannelHandlerContext socket : sockets) {
      if (socket.channel().localAddress() instanceof InetSocketAddress local
          && local.getPort() == fromPort
          && QuicTransport.canReach(local, target)) {
        socket.executor().execute(() -> write(socket, target, packet, hops));
        return;
      }
    }
  }

  private void write(ChannelHandlerContext socket, InetSocketAddress to, Bytes packet, int hops) {
    Runnable write =
        () ->
            ChannelOperations.ignoreResult(
                socket.writeAndFlush(
                    new DatagramPacket(Unpooled.wrappedBuffer(packet.toArray()), to)));
    if (hops == 0) {
      write.run();
    } else if (socket.channel().isOpen()) {
      socket.flush(); // pending QUIC packets must be sent with the normal TTL
      engine.withTtl(socket.channel(), hops, write);
    }
  }
}
