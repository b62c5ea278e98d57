package io.kaiku.lab.bench.floor;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.wire.tls.PeerCertificate;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.handler.codec.quic.EpollQuicUtils;
import io.netty.handler.codec.quic.FlushStrategy;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicChannelOption;
import io.netty.handler.codec.quic.QuicClientCodecBuilder;
import io.netty.handler.codec.quic.QuicCodecBuilder;
import io.netty.handler.codec.quic.QuicServerCodecBuilder;
import io.netty.handler.codec.quic.QuicSslContextBuilder;
import io.netty.handler.codec.quic.QuicStreamType;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/**
 * A benchmark worker that uses plain Netty without libp2p, to show the encrypted throughput of
 * Netty's native Linux transports. It listens on a port and executes {@code perf PORT BYTES}
 * commands from stdin.
 */
@Command(
    name = "bench-floor",
    hidden = true,
    description = "Run a plain Netty worker process of a benchmark.")
public final class FloorCommand implements Callable<Integer> {
  private static final String PROTOCOL = "floor";
  private static final int SOCKET_BUFFER = 4 << 20;
  private static final int WINDOW = 16 << 20;
  private static final int SEGMENTS = 40;

  @Parameters(paramLabel = "noise|tls|quic", description = "The encryption protocol.")
  private String transport = "";

  @SuppressWarnings("UnusedVariable") // With --json, an error is reported in JSON too.
  @Mixin
  private final OutputOptions outputOptions = new OutputOptions();

  private final MultiThreadIoEventLoopGroup loop =
      new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());

  private final PeerCertificate certificate =
      PeerCertificate.of(
          Identity.generate(KeyType.ED25519, new SecureRandom()), "", new SecureRandom());

  @Override
  public Integer call() throws Exception {
    var listening = listen();
    int port = ((InetSocketAddress) listening.localAddress()).getPort();
    WorkerLoop.serve(
        Integer.toString(port),
        (command, words, response) -> {
          InetSocketAddress server = loopback(words.integer());
          var transfer = TransferBenchmarkHandler.client(words.number());
          var connection = connect(server, transfer);
          response.put("nanos", transfer.nanos().join());
          connection.close().sync();
        });
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
    return ExitCode.OK;
  }

  private Channel listen() throws InterruptedException {
    if (transport.equals("quic")) {
      var tls = QuicSslContextBuilder.forServer(certificate.key(), null, certificate.certificate());
      return udp(
          tuned(new QuicServerCodecBuilder())
              .sslContext(tls.applicationProtocols(PROTOCOL).build())
              .option(
                  QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR,
                  EpollQuicUtils.newSegmentedAllocator(SEGMENTS))
              .streamHandler(initializer(TransferBenchmarkHandler::server, false))
              .build());
    }
    return new ServerBootstrap()
        .group(loop)
        .channel(EpollServerSocketChannel.class)
        .childHandler(initializer(TransferBenchmarkHandler::server, false))
        .bind(loopback(0))
        .sync()
        .channel();
  }

  /** Starts a transfer and returns the channel, which the caller closes afterwards. */
  private Channel connect(InetSocketAddress to, TransferBenchmarkHandler transfer)
      throws InterruptedException {
    if (transport.equals("quic")) {
      var tls =
          QuicSslContextBuilder.forClient()
              .trustManager(InsecureTrustManagerFactory.INSTANCE)
              .endpointIdentificationAlgorithm(null);
      var socket =
          udp(
              tuned(new QuicClientCodecBuilder())
                  .sslContext(tls.applicationProtocols(PROTOCOL).build())
                  .build());
      QuicChannel.newBootstrap(socket)
          .option(
              QuicChannelOption.SEGMENTED_DATAGRAM_PACKET_ALLOCATOR,
              EpollQuicUtils.newSegmentedAllocator(SEGMENTS))
          .streamHandler(initializer(TransferBenchmarkHandler::server, false))
          .remoteAddress(to)
          .connect()
          .sync()
          .getNow()
          .createStream(QuicStreamType.BIDIRECTIONAL, initializer(() -> transfer, true))
          .sync();
      return socket;
    }
    return new Bootstrap()
        .group(loop)
        .channel(EpollSocketChannel.class)
        .handler(initializer(() -> transfer, true))
        .connect(to)
        .sync()
        .channel();
  }

  /**
   * Returns the pipeline initialiser for one end of a transfer, on a TCP socket or a QUIC stream.
   */
  private ChannelHandler initializer(Supplier<TransferBenchmarkHandler> transfer, boolean client) {
    return new ChannelInitializer<>() {
      @Override
      protected void initChannel(Channel channel) throws SSLException {
        channel
            .config()
            .setRecvByteBufAllocator(new FixedRecvByteBufAllocator(256 << 10))
            .setWriteBufferWaterMark(new WriteBufferWaterMark(256 << 10, 1 << 20));
        switch (transport) {
          case "noise" -> channel.pipeline().addLast(new CipherFrameCodec());
          case "tls" -> channel.pipeline().addLast(tls(client).build().newHandler(channel.alloc()));
          default -> {}
        }
        channel.pipeline().addLast(transfer.get());
      }
    };
  }

  /** Configures TLS with the same engine as Kaiku's transport. */
  private SslContextBuilder tls(boolean client) {
    var builder =
        client
            ? SslContextBuilder.forClient()
                .trustManager(InsecureTrustManagerFactory.INSTANCE)
                .endpointIdentificationAlgorithm(null)
            : SslContextBuilder.forServer(certificate.key(), certificate.certificate());
    return builder.sslProvider(SslProvider.OPENSSL).protocols("TLSv1.3");
  }

  private static <B extends QuicCodecBuilder<B>> B tuned(B codec) {
    return codec
        .initialMaxData(WINDOW)
        .initialMaxStreamDataBidirectionalLocal(WINDOW)
        .initialMaxStreamDataBidirectionalRemote(WINDOW)
        .initialMaxStreamsBidirectional(1)
        .flushStrategy(FlushStrategy.afterNumBytes(64 << 10));
  }

  private Channel udp(ChannelHandler codec) throws InterruptedException {
    return new Bootstrap()
        .group(loop)
        .channel(EpollDatagramChannel.class)
        .option(EpollChannelOption.UDP_GRO, true)
        .option(ChannelOption.SO_RCVBUF, SOCKET_BUFFER)
        .option(ChannelOption.SO_SNDBUF, SOCKET_BUFFER)
        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, new WriteBufferWaterMark(512 << 10, 1 << 20))
        .option(
            ChannelOption.RECVBUF_ALLOCATOR,
            new FixedRecvByteBufAllocator(64 << 10).maxMessagesPerRead(16))
        .handler(codec)
        .bind(loopback(0))
        .sync()
        .channel();
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }
}
