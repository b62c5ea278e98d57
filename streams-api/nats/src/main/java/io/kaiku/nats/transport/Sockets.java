package io.kaiku.nats.transport;

import io.kaiku.kernel.error.Causes;
import io.kaiku.node.metrics.LogThrottle;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.websocketx.WebSocketServerProtocolConfig;
import io.netty.handler.codec.http.websocketx.WebSocketServerProtocolHandler;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/** The listening sockets of a gateway, and the one event loop on which all its work runs. */
public final class Sockets {
  /** The limit is high, because a client sends all its pending publishes in one WebSocket frame. */
  private static final int MAX_FRAME_BYTES = 16 << 20;

  private static final int MAX_HANDSHAKE_BYTES = 8 << 10;

  private final EventLoopGroup group =
      new MultiThreadIoEventLoopGroup(
          1, new DefaultThreadFactory("kaiku-nats", true), NioIoHandler.newFactory());
  private final List<Channel> listening = new ArrayList<>();
  private final LogThrottle originLog = new LogThrottle();

  /**
   * What a socket serves.
   *
   * @param tls creates the engine of each connection, or returns null for none
   * @param origins the pages that may open a WebSocket, or null for a socket without WebSocket
   */
  public record Endpoint(
      InetSocketAddress address,
      Supplier<@Nullable SSLEngine> tls,
      @Nullable Set<String> origins) {}

  public ScheduledExecutorService loop() {
    return group.next();
  }

  /** Opens a socket, and returns its address. It blocks. */
  public InetSocketAddress listen(Endpoint endpoint, Function<Link, Link.Listener> acceptor)
      throws IOException {
    ChannelFuture bound =
        new ServerBootstrap()
            .group(group)
            .channel(NioServerSocketChannel.class)
            .childOption(ChannelOption.TCP_NODELAY, true)
            .childHandler(
                new ChannelInitializer<SocketChannel>() {
                  @Override
                  protected void initChannel(SocketChannel channel) {
                    accept(channel, endpoint, acceptor);
                  }
                })
            .bind(endpoint.address)
            .awaitUninterruptibly();
    if (!bound.isSuccess()) {
      throw new IOException(Causes.describe(bound.cause()), bound.cause());
    }
    listening.add(bound.channel());
    var local = (InetSocketAddress) bound.channel().localAddress();
    return new InetSocketAddress(endpoint.address.getAddress(), local.getPort());
  }

  private void accept(Channel channel, Endpoint endpoint, Function<Link, Link.Listener> acceptor) {
    SSLEngine tls = endpoint.tls.get();
    if (endpoint.origins != null) {
      ChannelPipeline pipeline = channel.pipeline();
      if (tls != null) {
        pipeline.addLast(new SslHandler(tls));
      }
      pipeline.addLast(
          new HttpServerCodec(),
          new HttpObjectAggregator(MAX_HANDSHAKE_BYTES),
          new OriginCheck(endpoint.origins, originLog),
          new WebSocketServerProtocolHandler(
              WebSocketServerProtocolConfig.newBuilder()
                  .websocketPath("/")
                  .checkStartsWith(true)
                  .maxFramePayloadLength(MAX_FRAME_BYTES)
                  .forceCloseTimeoutMillis(1_000)
                  .build()));
    }
    var link = new Link(channel, endpoint.origins != null, tls);
    link.attach(acceptor.apply(link));
  }

  /** Accepts no more connections. It blocks. */
  public void stopListening() {
    listening.forEach(channel -> channel.close().awaitUninterruptibly());
  }

  /** Closes all connections, and ends the loop. It blocks. */
  public void close() {
    var unused = group.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
  }
}
