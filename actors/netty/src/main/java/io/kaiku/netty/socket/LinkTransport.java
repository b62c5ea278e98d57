package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Line;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.engine.ChannelOperations;
import io.kaiku.netty.link.LinkChannel;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.quic.QuicCodecBuilder;
import io.netty.handler.codec.quic.SegmentedDatagramPacketAllocator;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** QUIC on one line, which either dials the peer at its other end or accepts that peer. */
public final class LinkTransport extends AbstractQuicTransport {

  private final Line line;
  private final Direction direction;
  private final EventLoop lineLoop;

  /** Null until the first use. It is confined to the event loop. */
  private @Nullable QuicEndpoint endpoint;

  /** Creates the transport, which opens the line when it first dials or listens. */
  public LinkTransport(
      TransportEnvironment environment,
      QuicApplication application,
      Line line,
      Direction direction) {
    super(environment, application);
    this.line = line;
    this.direction = direction;
    this.lineLoop = environment.loops().next();
  }

  @Override
  public String name() {
    return Line.TRANSPORT;
  }

  @Override
  public boolean listens(Multiaddr address) {
    return direction == Direction.INBOUND && address.withoutPeerId().equals(line.address());
  }

  @Override
  Optional<SocketAddress> connectAddress(Multiaddr address) {
    return direction == Direction.OUTBOUND && address.withoutPeerId().equals(line.address())
        ? Optional.of(LinkChannel.REMOTE)
        : Optional.empty();
  }

  @Override
  CompletionStage<SocketAddress> bindAddress(Multiaddr address) {
    return CompletableFuture.supplyAsync(() -> LinkChannel.REMOTE, lineLoop);
  }

  @Override
  void listen(
      Multiaddr address,
      SocketAddress socketAddress,
      Inbound inbound,
      CompletableFuture<Listener> result) {
    lineLoop.execute(
        () ->
            guarded(
                () -> result.complete(endpoint().listen(new OneConnection(inbound))),
                cause ->
                    result.completeExceptionally(
                        new TransportException.ListenFailed(address, cause))));
  }

  @Override
  AbstractDial newDial(Dial dial) {
    return new QuicDial(dial) {
      @Override
      void start(SocketAddress remote) {
        loop = lineLoop;
        onLoop(() -> startHandshake(endpoint(), LinkChannel.REMOTE));
      }
    };
  }

  private QuicEndpoint endpoint() {
    if (endpoint == null) {
      Throwable unavailable = unavailabilityCause();
      if (unavailable != null) {
        throw new IllegalStateException(
            "a link needs QUIC: " + Causes.describe(unavailable), unavailable);
      }
      QuicEndpoint created = newEndpoint(lineLoop, true);
      var channel = new LinkChannel(line, contextOf(lineLoop).observer());
      ChannelOperations.ignoreResult(lineLoop.register(channel));
      channel.pipeline().addLast(created);
      channels().add(channel, created::closeIfUnused);
      endpoint = created;
    }
    return endpoint;
  }

  /** An application may have only one pair of streams, so a failed dial must not close them. */
  @Override
  boolean keepsUnusedChannel() {
    return !channels().isClosing();
  }

  @Override
  <B extends QuicCodecBuilder<B>> B configure(B codec) {
    return super.configure(codec)
        .maxIdleTimeout(4 * timeouts().keepAliveMs(), TimeUnit.MILLISECONDS);
  }

  @Override
  SegmentedDatagramPacketAllocator segmentAllocator() {
    return SegmentedDatagramPacketAllocator.NONE;
  }

  /** The name of a line means nothing to another peer. */
  @Override
  List<Multiaddr> listenAddresses(InetSocketAddress bound) {
    return List.of();
  }

  @Override
  Multiaddr addressOf(InetSocketAddress socket) {
    return line.address();
  }

  /**
   * A line has one device, so a new connection shows that the last one has ended with its process.
   */
  private static final class OneConnection implements Inbound {
    private final Inbound inbound;
    private @Nullable Connection last;

    OneConnection(Inbound inbound) {
      this.inbound = inbound;
    }

    @Override
    public Optional<Permit> admit(Multiaddr remote, Runnable evict) {
      return inbound.admit(remote, evict);
    }

    @Override
    public void connected(Connection connection, Permit permit) {
      if (last != null) {
        last.close(ErrorCode.SUPPLANTED, "the device has connected again");
      }
      last = connection;
      inbound.connected(connection, permit);
    }
  }
}
