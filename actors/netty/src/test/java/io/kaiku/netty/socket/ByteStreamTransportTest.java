package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.websocket.WebSocketInitializer;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.local.LocalChannel;
import io.netty.channel.local.LocalIoHandler;
import io.netty.channel.local.LocalServerChannel;
import java.io.IOException;
import java.net.SocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Sockets that cannot be created or accepted, and connections that arrive unusually early. */
class ByteStreamTransportTest {
  private static final Multiaddr ANY_ADDRESS = Multiaddr.of("/memory/0");

  private final EventLoopGroup loops =
      new MultiThreadIoEventLoopGroup(2, LocalIoHandler.newFactory());
  private final FailingChannelType channelType = new FailingChannelType();
  private final Queue<String> incidents = new ConcurrentLinkedQueue<>();
  private final ByteStreamTransport transport = transport(1);

  @AfterEach
  void stop() {
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
  }

  @Test
  void failedSocketCreationLeaksNoChannel() {
    channelType.exhausted = true;
    assertThat(Wait.failure(transport.dial(Dial.to(Multiaddr.of("/memory/7"))).connection()))
        .isInstanceOf(TransportException.Refused.class)
        .hasMessageContaining("too many open files");
    Wait.until("the channel is untracked", () -> transport.channels().size() == 0);
    Wait.value(transport.close());
  }

  @Test
  void acceptErrorIsReportedAndListenerContinues() {
    try (TransportHost dialer = new TransportHost(2, identity -> transport(2))) {
      TransportHost listener = new TransportHost(1, identity -> transport);
      var at = listener.listen(ANY_ADDRESS);
      channelType
          .listening
          .remove()
          .pipeline()
          .fireExceptionCaught(new IOException("no more files"));
      Wait.until("the incident is reported", () -> !incidents.isEmpty());
      assertThat(incidents).containsExactly("listener.accept_failed");
      assertThat(Wait.value(dialer.dial(at, listener.peerId()).ping())).isPositive();
      listener.close();
    }
  }

  /**
   * The kernel accepts connections as soon as the socket is bound, before the bind future
   * completes.
   */
  @Test
  void connectionMayArriveBeforeBindCompletes() {
    LinkedBlockingQueue<Connection> accepted = new LinkedBlockingQueue<>();
    ServerBootstrap bootstrap = new ServerBootstrap();
    SocketAddress socketAddress = Wait.value(channelType.bindAddress(ANY_ADDRESS));
    ListeningSocket listener =
        new ListeningSocket(transport, socketAddress, new CountingGate().toInbound(accepted::add));
    channelType.configure(bootstrap, socketAddress);
    bootstrap.group(loops).childHandler(listener.acceptHandler());
    Channel bound = bootstrap.bind(socketAddress).syncUninterruptibly().channel();
    try (TransportHost dialer = new TransportHost(2, identity -> transport(2))) {
      Connection local =
          Wait.value(
              dialer.transport().dial(Dial.to(channelType.addressOf(socketAddress))).connection());
      assertThat(Wait.value(local.ping())).isPositive();
      assertThat(incidents).isEmpty();
    }
    bound.close().syncUninterruptibly();
    Wait.value(transport.close());
  }

  private ByteStreamTransport transport(long seed) {
    Identity identity = Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
    TransportObserver observer = (name, remote, detail) -> incidents.add(name);
    return new ByteStreamTransport(
        channelType,
        loops,
        () ->
            new SharedConnectionState(
                identity, "", NettyConfig.defaults(), observer, new FairMemoryBudget(1 << 24)),
        List::of,
        new WebSocketInitializer(WebSocketConfig.defaults()));
  }

  /**
   * In-memory channels whose creation can be made to fail, and whose server channels are exposed.
   */
  private static final class FailingChannelType implements ChannelType {
    private final MemoryChannelType delegate =
        new MemoryChannelType(NettyConfig.defaults().sockets());
    private final Queue<Channel> listening = new ConcurrentLinkedQueue<>();
    private volatile boolean exhausted;

    @Override
    public String name() {
      return "scarce";
    }

    @Override
    public boolean listens(Multiaddr address) {
      return delegate.listens(address);
    }

    @Override
    public Optional<SocketAddress> connectAddress(Multiaddr address) {
      return delegate.connectAddress(address);
    }

    @Override
    public boolean canCloseWhileConnecting() {
      return delegate.canCloseWhileConnecting();
    }

    @Override
    public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
      return delegate.bindAddress(address);
    }

    @Override
    public Multiaddr addressOf(SocketAddress socket) {
      return delegate.addressOf(socket);
    }

    @Override
    public List<Multiaddr> listenAddresses(SocketAddress bound) {
      return delegate.listenAddresses(bound);
    }

    @Override
    public void configure(Bootstrap bootstrap, Dial dial) {
      bootstrap.localAddress(Wait.value(bindAddress(ANY_ADDRESS)));
      bootstrap.channelFactory(
          () -> {
            if (exhausted) {
              throw new ChannelException("too many open files");
            }
            return new LocalChannel();
          });
    }

    @Override
    public void configure(ServerBootstrap bootstrap, SocketAddress socketAddress) {
      bootstrap.channelFactory(
          () -> {
            LocalServerChannel channel = new LocalServerChannel();
            listening.add(channel);
            return channel;
          });
    }
  }
}
