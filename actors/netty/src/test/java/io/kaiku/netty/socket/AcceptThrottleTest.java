package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class AcceptThrottleTest {
  private static final int CLIENTS = 100;

  @Test
  void aBusyLoopLeavesConnectionsInTheBacklogUntilItRunsAgain() throws Exception {
    var acceptor = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    var worker = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    var isFree = new CompletableFuture<Void>();
    var accepted = new AtomicInteger();
    var served = new AtomicInteger();
    List<Socket> clients = new ArrayList<>();
    try {
      worker.execute(isFree::join);
      Channel server =
          new ServerBootstrap()
              .group(acceptor, worker)
              .channel(NioServerSocketChannel.class)
              .handler(new AcceptThrottle())
              .childHandler(
                  new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                      served.incrementAndGet();
                    }
                  })
              .bind(InetAddress.getLoopbackAddress(), 0)
              .sync()
              .channel();
      server
          .pipeline()
          .addFirst(
              new ChannelInboundHandlerAdapter() {
                @Override
                public void channelRead(ChannelHandlerContext ctx, Object message) {
                  accepted.incrementAndGet();
                  ctx.fireChannelRead(message);
                }
              });
      var address = (InetSocketAddress) server.localAddress();
      while (clients.size() < CLIENTS) {
        clients.add(new Socket(address.getAddress(), address.getPort()));
      }
      Wait.until("accepting pauses", () -> !server.config().isAutoRead());
      server.eventLoop().submit(() -> {}).sync();
      // The NIO transport accepts up to 16 connections before it passes on the first.
      assertThat(accepted.get()).isLessThanOrEqualTo(AcceptThrottle.MAX_WAITING + 16);

      isFree.complete(null);
      Wait.until("all connections are served", () -> served.get() == CLIENTS);
    } finally {
      isFree.complete(null);
      for (Socket client : clients) {
        client.close();
      }
      acceptor.shutdownGracefully(0, 5, TimeUnit.SECONDS).sync();
      worker.shutdownGracefully(0, 5, TimeUnit.SECONDS).sync();
    }
  }
}
