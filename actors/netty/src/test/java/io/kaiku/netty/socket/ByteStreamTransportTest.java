package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.WebSocketConfig;
import io.kaiku.netty.connection.EventLoopContext;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.testing.CountingGate;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.Wait;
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

/** What happens where the system gives no more sockets, or gives them sooner than expected. */
class ByteStreamTransportTest {
  private static final Multiaddr ANYWHERE = Multiaddr.of("/memory/0");

  private final EventLoopGroup loops =
      new MultiThreadIoEventLoopGroup(2, LocalIoHandler.newFactory());
  private final Scarce medium = new Scarce();
  private final Queue<String> incidents = new ConcurrentLinkedQueue<>();
  private final ByteStreamTransport transport = transport(1);

  @AfterEach
  void stop() {
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
  }

  @Test
  void aDialWithoutASocketLeavesNothing() {
    medium.exhausted = true;
    assertThat(Wait.failure(transport.dial(Dial.to(Multiaddr.of("/memory/7"))).connection()))
        .isInstanceOf(TransportException.Refused.class)
        .hasMessageContaining("too many open files");
    Wait.until("it is forgotten", () -> transport.sockets().size() == 0);
    Wait.value(transport.close());
  }

  @Test
  void aListenerThatCannotAcceptSaysSoAndLivesOn() {
    try (TransportHost dialer = new TransportHost(2, identity -> transport(2))) {
      TransportHost listener = new TransportHost(1, identity -> transport);
      var at = listener.listen(ANYWHERE);
      medium.listening.remove().pipeline().fireExceptionCaught(new IOException("no more files"));
      Wait.until("it is told", () -> !incidents.isEmpty());
      assertThat(incidents).containsExactly("listener.accept_failed");
      assertThat(Wait.value(dialer.dial(at, listener.peerId()).ping())).isPositive();
      listener.close();
    }
  }

  /** The system accepts from the moment of binding on, whenever we hear of it. */
  @Test
  void aConnectionMayComeBeforeItsListenerIsTold() {
    LinkedBlockingQueue<Connection> came = new LinkedBlockingQueue<>();
    ServerBootstrap bootstrap = new ServerBootstrap();
    SocketAddress where = Wait.value(medium.bindAddress(ANYWHERE));
    ListeningSocket listener =
        new ListeningSocket(transport, where, new CountingGate().then(came::add));
    medium.configure(bootstrap, where);
    bootstrap.group(loops).childHandler(listener.accepting());
    Channel bound = bootstrap.bind(where).syncUninterruptibly().channel();
    try (TransportHost dialer = new TransportHost(2, identity -> transport(2))) {
      Connection here =
          Wait.value(dialer.transport().dial(Dial.to(medium.addressOf(where))).connection());
      assertThat(Wait.value(here.ping())).isPositive();
      assertThat(incidents).isEmpty();
    }
    bound.close().syncUninterruptibly();
    Wait.value(transport.close());
  }

  private ByteStreamTransport transport(long seed) {
    Identity identity = Identity.generate(KeyType.ED25519, new SplittableRandom(seed));
    TransportObserver events = (name, remote, detail) -> incidents.add(name);
    return new ByteStreamTransport(
        medium,
        loops,
        () ->
            new EventLoopContext(
                identity, "", NettyConfig.defaults(), events, new FairMemoryBudget(1 << 24)),
        List::of,
        new WebSocketInitializer(WebSocketConfig.defaults()));
  }

  /** Pipes that may run out, and whose listening ends a test can reach. */
  private static final class Scarce implements ChannelType {
    private final MemoryChannelType pipes = new MemoryChannelType(NettyConfig.defaults().sockets());
    private final Queue<Channel> listening = new ConcurrentLinkedQueue<>();
    private volatile boolean exhausted;

    @Override
    public String name() {
      return "scarce";
    }

    @Override
    public boolean listens(Multiaddr address) {
      return pipes.listens(address);
    }

    @Override
    public Optional<SocketAddress> connectAddress(Multiaddr address) {
      return pipes.connectAddress(address);
    }

    @Override
    public boolean abandonsConnects() {
      return pipes.abandonsConnects();
    }

    @Override
    public CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
      return pipes.bindAddress(address);
    }

    @Override
    public Multiaddr addressOf(SocketAddress socket) {
      return pipes.addressOf(socket);
    }

    @Override
    public List<Multiaddr> dialable(SocketAddress bound) {
      return pipes.dialable(bound);
    }

    @Override
    public void configure(Bootstrap bootstrap, Dial dial) {
      bootstrap.localAddress(Wait.value(bindAddress(ANYWHERE)));
      bootstrap.channelFactory(
          () -> {
            if (exhausted) {
              throw new ChannelException("too many open files");
            }
            return new LocalChannel();
          });
    }

    @Override
    public void configure(ServerBootstrap bootstrap, SocketAddress where) {
      bootstrap.channelFactory(
          () -> {
            LocalServerChannel made = new LocalServerChannel();
            listening.add(made);
            return made;
          });
    }
  }
}
