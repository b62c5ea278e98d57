package io.kaiku.netty.socket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Role;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.netty.connection.RawConnection;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.connection.UpgradeHandler;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.testing.AdmissionGate;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.websocket.Encapsulation;
import io.kaiku.netty.websocket.WebSocketInitializer;
import io.kaiku.wire.pnet.NetworkKey;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * No byte is lost where one handler of a TCP connection replaces another, however the stream is
 * split into reads. Both peers send a request as soon as their upgrade completes, so it shares a
 * read with the end of the handshake unless the test splits it there.
 */
class HandshakeSplitTest {
  private static final NettyConfig CONFIG = NettyConfig.defaults();
  private static final Multiaddr TCP = Multiaddr.of("/ip4/127.0.0.1/tcp/1");
  private static final Multiaddr WS = Multiaddr.of("/ws");
  private static final SocketAddress SOCKET =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
  private static final List<NetworkKey> KEY = List.of(NetworkKey.generate(new SplittableRandom(1)));

  private static NettyTransports netty;

  private final List<String> incidents = new ArrayList<>();
  private final SharedConnectionState dialerContext = context(1);
  private final SharedConnectionState listenerContext = context(2);

  record Layers(Security security, boolean pnet, boolean webSocket) {}

  static Stream<Layers> layers() {
    return Stream.of(Security.values())
        .flatMap(
            security ->
                Stream.of(
                    new Layers(security, false, false),
                    new Layers(security, true, false),
                    new Layers(security, false, true),
                    new Layers(security, true, true)));
  }

  @BeforeAll
  static void start() {
    netty = NettyTransports.start(CONFIG, DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterAll
  static void stop() {
    Wait.value(netty.close());
  }

  @ParameterizedTest
  @MethodSource("layers")
  void wholeFlightsSingleBytesAndRandomSplits(Layers layers) {
    exchange(layers, "whole flights", offset -> false);
    exchange(layers, "single bytes", offset -> true);
    for (int seed = 0; seed < 5; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      exchange(layers, "seed " + seed, offset -> random.nextInt(100) == 0);
    }
  }

  @Tag("long")
  @ParameterizedTest
  @MethodSource("layers")
  void everySplitPoint(Layers layers) {
    int length = exchange(layers, "whole flights", offset -> false);
    for (int i = 1; i < length; i++) {
      int split = i;
      exchange(layers, "split at " + split, offset -> offset == split);
    }
  }

  /**
   * Connects two peers and checks that each gets its request echoed.
   *
   * @param splitsAt whether a read ends at this offset, in either direction
   * @return the number of bytes in the longer direction
   */
  private int exchange(Layers layers, String description, IntPredicate splitsAt) {
    Endpoint listener = new Endpoint();
    ListeningSocket shared =
        new ListeningSocket(
            transport(listenerContext, layers),
            SOCKET,
            AdmissionGate.OPEN.toInbound(listener::onUpgraded));
    shared.addSuffix(Encapsulation.NONE.suffix());
    shared.addSuffix(WS);
    listener.pipeline().addLast(shared.acceptHandler()).fireChannelActive();
    Endpoint dialer = new Endpoint();
    dialer.pipeline().addLast(dialing(layers, dialer)).fireChannelActive();
    try {
      boolean progress = true;
      while (progress) {
        progress = dialer.sendTo(listener, splitsAt);
        progress |= listener.sendTo(dialer, splitsAt);
      }
      assertThat(incidents).as(description).isEmpty();
      for (Endpoint endpoint : List.of(dialer, listener)) {
        assertThat(endpoint.responses)
            .as(description)
            .map(HashingSubscriber::text)
            .containsExactly("request");
      }
      return Math.max(dialer.sent, listener.sent);
    } finally {
      dialer.finishAndReleaseAll();
      listener.finishAndReleaseAll();
    }
  }

  private ChannelInboundHandlerAdapter dialing(Layers layers, Endpoint dialer) {
    ByteStreamTransport transport = transport(dialerContext, layers);
    Multiaddr remote = layers.webSocket ? TCP.encapsulate(WS) : TCP;
    ConnectionUpgrade.Offer offer =
        dialerContext
            .offer()
            .only(
                dialerContext.offer().securities().get(CONFIG.security().indexOf(layers.security)));
    return new ChannelInboundHandlerAdapter() {
      @Override
      public void channelActive(ChannelHandlerContext ctx) {
        RawConnection raw =
            transport.rawConnection(dialer, Direction.OUTBOUND, Role.INITIATOR, remote);
        transport.upgrade(ctx, raw, offer, Optional.empty(), dialer);
      }
    };
  }

  private static ByteStreamTransport transport(SharedConnectionState context, Layers layers) {
    return new ByteStreamTransport(
        new TcpChannelType(IoEngine.NIO, CONFIG, netty.resolver()),
        new EmbeddedChannel().eventLoop(),
        () -> context,
        () -> layers.pnet ? KEY : List.of(),
        new WebSocketInitializer(CONFIG.webSocket()));
  }

  private SharedConnectionState context(long seed) {
    return new SharedConnectionState(
        Identity.generate(KeyType.ED25519, new SplittableRandom(seed)),
        "",
        CONFIG,
        (name, remote, detail) -> incidents.add(name + ": " + detail),
        new FairMemoryBudget(1 << 24));
  }

  /** One end of a connection, which echoes requests and sends one of its own. */
  private final class Endpoint extends EmbeddedChannel
      implements UpgradeHandler.Callback, SubstreamHandler {
    final List<HashingSubscriber> responses = new ArrayList<>();
    int sent;

    Endpoint() {
      freezeTime();
    }

    @Override
    public void onUpgraded(Connection connection) {
      connection.accept(this);
      connection
          .openKnown(TransportHost.ECHO)
          .thenAccept(
              echo -> {
                responses.add(HashingSubscriber.all(echo.inbound()));
                ChunkPublisher.of("request").subscribe(echo.outbound());
              });
    }

    @Override
    public void onFailure(TransportException why) {
      incidents.add(why.getMessage());
    }

    @Override
    public boolean supports(String protocol) {
      return protocol.equals(TransportHost.ECHO);
    }

    @Override
    public void opened(Substream substream) {
      substream.inbound().subscribe(substream.outbound());
    }

    /** Delivers everything written so far, and returns whether there was anything. */
    boolean sendTo(Endpoint receiver, IntPredicate splitsAt) {
      runPendingTasks();
      ByteBuf flight = Unpooled.buffer();
      for (ByteBuf next = readOutbound(); next != null; next = readOutbound()) {
        flight.writeBytes(next);
        next.release();
      }
      int length = flight.readableBytes();
      for (int end = 1; end <= length; end++) {
        if (end == length || splitsAt.test(sent + end)) {
          receiver.writeInbound(flight.readBytes(end - flight.readerIndex()));
        }
      }
      flight.release();
      sent += length;
      return length > 0;
    }

    @Override
    protected SocketAddress localAddress0() {
      return SOCKET;
    }

    @Override
    protected SocketAddress remoteAddress0() {
      return SOCKET;
    }
  }
}
